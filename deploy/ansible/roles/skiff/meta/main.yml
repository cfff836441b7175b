---
galaxy_info:
  author: The Skiff authors
  description: A node of a Skiff cluster, under systemd
  license: Apache-2.0
  min_ansible_version: "2.14"
