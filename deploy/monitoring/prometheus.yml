# An example. Each cluster is one job, whose name begins with "skiff" and whose targets are all its nodes, controllers included.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: skiff
    static_configs:
      - targets: ["node1:9644", "node2:9644", "node3:9644"]
