# Changes compose.yaml so that all members start alike, with a secret. In this directory:
#   export COMPOSE_FILE=compose.yaml:compose.peers.yaml KV_SECRET_FILE=~/kv-secret/kv.secret
#   mkdir -m 700 ~/kv-secret
#   (umask 022; set -C; kv secret > $KV_SECRET_FILE)
#   docker compose up -d
#   docker compose exec kv1 kv init kv1
#
# The directory protects the file, which the containers' user must be able to read. set -C refuses to overwrite
# an earlier secret, without which no restore accepts the clients' credentials. Later starts need the
# first line and `docker compose up --wait`. kv init saves no login there, and commands in a container need none.
#
# If the volumes already have a cluster, take the secret from it before you set COMPOSE_FILE, and replace
# the containers one at a time:
#   docker compose exec -T kv1 kv secret -from /data > $KV_SECRET_FILE
#   for member in kv1 kv2 kv3; do docker compose up --wait $member; done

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
