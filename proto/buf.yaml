version: v2
modules:
  - path: .
lint:
  use:
    - STANDARD
  except:
    - SERVICE_SUFFIX # the services are KV, Cluster and Raft: the field's own words
breaking:
  use:
    - FILE
