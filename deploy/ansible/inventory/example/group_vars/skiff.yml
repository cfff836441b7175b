---
# deploy/ansible/README.md lists all variables.
skiff_memory_max: 1G

skiff_settings:
  num.partitions: 3
  log.retention.hours: 168

skiff_topics:
  - name: events
    partitions: 6
    settings:
      retention.ms: 86400000
