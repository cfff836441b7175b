---
# Stops and removes Skiff on all hosts, or with -e node=HOST on one. The data stays unless skiff_purge_data is true.
- name: Uninstall
  hosts: "{{ node | default('skiff') }}"
  become: true
  gather_facts: false
  tasks:
    - name: Remove Skiff
      ansible.builtin.import_role: {name: skiff, tasks_from: uninstall}
