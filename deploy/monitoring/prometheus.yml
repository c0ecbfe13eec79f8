# Example for three nodes. If they set --admin-addr, use that port. If they serve HTTPS on 8080, add "scheme: https".
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yaml

scrape_configs:
  - job_name: holdfast # one job per cluster; the name must contain "holdfast"
    static_configs:
      - targets:
          - n1:8080
          - n2:8080
          - n3:8080
