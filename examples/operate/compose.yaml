# Runs a secured cluster of three members. Create it once, in this directory:
#   FIRST_START=-bootstrap docker compose up --wait kv1
#   KV_TOKEN=$(docker compose exec -T kv1 kv token) docker compose up --wait kv2
#   KV_TOKEN=$(docker compose exec -T kv1 kv token) docker compose up --wait kv3
#   docker compose up --wait
#
# Do not skip the last line, which is also the command for every later start. It replaces the
# containers. That deletes kv1's log, which contains a join token, and drops -bootstrap, which
# would create a second cluster after the loss of the volume.
#
# `docker compose down` keeps the data, and `down --volumes` deletes it. Never restore a member's volume from a copy.
#
# Clients on the same network connect to kv1:8080, kv2:8080 and kv3:8080. -extra-hosts puts the other names that
# Docker's DNS has for a container into its certificate. Administer the cluster like this:
#   docker compose exec kv1 kv members
#   docker compose exec kv1 kv user add alice -write app/
#
# With compose.peers.yaml, the members need no tokens, and one that loses its volume replaces itself.
#
# A test checks kv's flags and variables in this file. No test starts the containers.

name: kv

x-member: &member
  build: {context: ../.., dockerfile: examples/operate/Dockerfile}
  environment:
    KV_TOKEN: ${KV_TOKEN:-}
  healthcheck: # fails on every member while the cluster accepts no writes
    test: [CMD, kv, health, -timeout, 3s]
    interval: 5s
    start_period: 30s
  restart: unless-stopped
  logging: {driver: local}
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  kv1:
    <<: *member
    command: >-
      node -node-id kv1 -host 0.0.0.0 -advertise kv1 ${FIRST_START:--join kv2:8080,kv3:8080}
      -extra-hosts kv1.${COMPOSE_PROJECT_NAME}_default,${COMPOSE_PROJECT_NAME}-kv1-1,${COMPOSE_PROJECT_NAME}-kv1-1.${COMPOSE_PROJECT_NAME}_default
    volumes: ["kv1:/data"]
  kv2:
    <<: *member
    command: >-
      node -node-id kv2 -host 0.0.0.0 -advertise kv2 -join kv1:8080,kv3:8080
      -extra-hosts kv2.${COMPOSE_PROJECT_NAME}_default,${COMPOSE_PROJECT_NAME}-kv2-1,${COMPOSE_PROJECT_NAME}-kv2-1.${COMPOSE_PROJECT_NAME}_default
    volumes: ["kv2:/data"]
  kv3:
    <<: *member
    command: >-
      node -node-id kv3 -host 0.0.0.0 -advertise kv3 -join kv1:8080,kv2:8080
      -extra-hosts kv3.${COMPOSE_PROJECT_NAME}_default,${COMPOSE_PROJECT_NAME}-kv3-1,${COMPOSE_PROJECT_NAME}-kv3-1.${COMPOSE_PROJECT_NAME}_default
    volumes: ["kv3:/data"]

volumes:
  kv1:
  kv2:
  kv3:
