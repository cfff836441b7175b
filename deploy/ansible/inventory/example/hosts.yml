---
skiff:
  vars:
    ansible_user: root  # or a user who may sudo
  hosts:
    host1: {skiff_node_id: 1}
    host2: {skiff_node_id: 2}
    host3: {skiff_node_id: 3}
