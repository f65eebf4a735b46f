# Scrapes the two nodes of ../several-nodes. queues.key holds an API key with
# the permission queues.metrics.read on the resource *.
#
# The alert rules are in alerts.yml, their tests in alerts_test.yml:
#
#     promtool check config prometheus.yml
#     promtool test rules alerts_test.yml

global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: queues
    metrics_path: /metrics
    authorization:
      credentials_file: queues.key
    static_configs:
      - targets:
          - 10.0.0.11:8081
          - 10.0.0.12:8081

  # node_exporter on the Redis servers, for QueuesBackupFailing
  - job_name: node
    static_configs:
      - targets:
          - 10.0.0.20:9100
          - 10.0.0.21:9100
          - 10.0.0.22:9100
