---
# Installs the cluster, or brings it in line with the inventory. -e node=HOST changes only that host.
- name: Check all hosts, and start the nodes that do not run
  hosts: "{{ node | default('skiff') }}"
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles: [skiff]

- name: Change the running nodes one by one
  ansible.builtin.import_playbook: roll.yml

- name: Finish
  hosts: "{{ node | default('skiff') }}"
  become: true
  gather_facts: false
  tasks:
    - name: Set up the topics, users, ACLs and quotas
      ansible.builtin.import_role: {name: skiff, tasks_from: topics}
      run_once: true
