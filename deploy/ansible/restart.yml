---
# Restarts the nodes one by one and changes no file. After an interrupted run it restarts only the remaining nodes.
- name: Choose the nodes to restart
  hosts: "{{ node | default('skiff') }}"
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Request the restart
      ansible.builtin.import_role: {name: skiff, tasks_from: request_restart}

- name: Restart them one by one
  ansible.builtin.import_playbook: roll.yml
