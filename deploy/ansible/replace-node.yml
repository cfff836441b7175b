---
# -e node=HOST: an empty host takes the id of a lost one, and gets its data from the other nodes.
- name: Replace a node
  hosts: "{{ node | mandatory('Name the host: -e node=HOST') }}"
  become: true
  gather_facts: false
  any_errors_fatal: true
  serial: 1
  tasks:
    - name: Join under the old id
      ansible.builtin.import_role: {name: skiff, tasks_from: join}
      vars: {skiff_joining: replace}
