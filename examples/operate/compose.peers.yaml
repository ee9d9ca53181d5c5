# Changes compose.yaml so that all members start alike, with a secret. A member that loses its volume then replaces
# itself. docs/operate/services.md has the steps.

x-member: &member
  environment:
    KV_PEERS: kv1,kv2,kv3
    KV_SECRET_FILE: /run/secrets/kv
  secrets: [kv]

services:
  kv1:
    <<: *member
    command: >-
      node -node-id kv1 -host 0.0.0.0 -advertise kv1
      -extra-hosts kv1.${COMPOSE_PROJECT_NAME}_default,${COMPOSE_PROJECT_NAME}-kv1-1,${COMPOSE_PROJECT_NAME}-kv1-1.${COMPOSE_PROJECT_NAME}_default
  kv2:
    <<: *member
    command: >-
      node -node-id kv2 -host 0.0.0.0 -advertise kv2
      -extra-hosts kv2.${COMPOSE_PROJECT_NAME}_default,${COMPOSE_PROJECT_NAME}-kv2-1,${COMPOSE_PROJECT_NAME}-kv2-1.${COMPOSE_PROJECT_NAME}_default
  kv3:
    <<: *member
    command: >-
      node -node-id kv3 -host 0.0.0.0 -advertise kv3
      -extra-hosts kv3.${COMPOSE_PROJECT_NAME}_default,${COMPOSE_PROJECT_NAME}-kv3-1,${COMPOSE_PROJECT_NAME}-kv3-1.${COMPOSE_PROJECT_NAME}_default

secrets:
  kv:
    file: ${KV_SECRET_FILE:?set it to the file from kv secret}
