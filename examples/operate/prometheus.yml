# Scrapes three members on one machine, each started with its own -metrics-addr. Prometheus listens on
# port 9090 by default, which is kv's Raft port, so run it with:
#   prometheus --config.file=examples/operate/prometheus.yml --web.listen-address=localhost:8190
global:
  scrape_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: kv
    static_configs:
      - targets: ["localhost:8180", "localhost:8181", "localhost:8182"]
