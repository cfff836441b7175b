---
# -e node=HOST: a host that is new in the inventory joins the cluster. No other node restarts.
- name: Add a node
  hosts: "{{ node | mandatory('Name the host: -e node=HOST') }}"
  become: true
  gather_facts: false
  any_errors_fatal: true
  serial: 1
  tasks:
    - name: Join under a new id
      ansible.builtin.import_role: {name: skiff, tasks_from: join}
      vars: {skiff_joining: add}
