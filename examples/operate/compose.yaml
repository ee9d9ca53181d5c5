# Runs a secured cluster of three members. docs/operate/services.md has the steps to create, use, back up and upgrade it.
# After a change of this file or of the image, a plain `docker compose up` replaces all members at once.
#
# -extra-hosts puts the other names that Docker's DNS has for a container into its certificate.
# /tmp is a volume, because `kv restore` stores all values there, and a tmpfs would take the member's memory.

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
  stop_grace_period: 30s # a leader hands over before it stops
  logging: {driver: json-file, options: {max-size: 20m, max-file: "5"}}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  kv1:
    <<: *member
    command: >-
      node -node-id kv1 -host 0.0.0.0 -advertise kv1 ${FIRST_START:--join kv2:8080,kv3:8080}
      -extra-hosts kv1.${COMPOSE_PROJECT_NAME}_default,${COMPOSE_PROJECT_NAME}-kv1-1,${COMPOSE_PROJECT_NAME}-kv1-1.${COMPOSE_PROJECT_NAME}_default
    volumes: ["kv1:/data", /tmp]
  kv2:
    <<: *member
    command: >-
      node -node-id kv2 -host 0.0.0.0 -advertise kv2 -join kv1:8080,kv3:8080
      -extra-hosts kv2.${COMPOSE_PROJECT_NAME}_default,${COMPOSE_PROJECT_NAME}-kv2-1,${COMPOSE_PROJECT_NAME}-kv2-1.${COMPOSE_PROJECT_NAME}_default
    volumes: ["kv2:/data", /tmp]
  kv3:
    <<: *member
    command: >-
      node -node-id kv3 -host 0.0.0.0 -advertise kv3 -join kv1:8080,kv2:8080
      -extra-hosts kv3.${COMPOSE_PROJECT_NAME}_default,${COMPOSE_PROJECT_NAME}-kv3-1,${COMPOSE_PROJECT_NAME}-kv3-1.${COMPOSE_PROJECT_NAME}_default
    volumes: ["kv3:/data", /tmp]

volumes:
  kv1:
  kv2:
  kv3:
