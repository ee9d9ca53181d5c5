db/host: a
db:
  port: 1
  host: b
