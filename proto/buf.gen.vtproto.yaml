# Faster codecs for the messages of which there are hundreds of thousands a second.
version: v2
inputs:
  - directory: .
    paths: ["kv/v1/lease.proto", "kv/v1/log.proto", "kv/v1/operation.proto"]
plugins:
  - local: ["go", "tool", "-modfile=tools/go.mod", "protoc-gen-go-vtproto"]
    out: .
    opt: ["paths=source_relative", "features=marshal+unmarshal+unmarshal_unsafe+size"]
