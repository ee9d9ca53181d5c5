version: v2
modules:
  - path: .
lint:
  use:
    - STANDARD
  except:
    - SERVICE_SUFFIX # the services are KV, Cluster and Raft: the field's own words
  ignore_only:
    RPC_REQUEST_RESPONSE_UNIQUE: # Raft.ReadIndex and Reads.ReadIndex are one call, unary and on a stream
      - kv/v1/raft.proto
breaking:
  use:
    - FILE
