---
# -e node=HOST: moves all replicas off the node, stops it, and removes it from the cluster. The host may be dead.
- name: Drain and remove a node
  hosts: "{{ node | mandatory('Name the host: -e node=HOST') }}"
  become: true
  gather_facts: false
  serial: 1
  tasks:
    - name: Drain
      ansible.builtin.import_role: {name: skiff, tasks_from: drain}
