---
# A part of site.yml and restart.yml, not run by itself. Gives a turn to each host that has skiff_due set. A failure ends the whole run.
- name: Take the next node
  hosts: "{{ node | default('skiff') }}"
  become: true
  gather_facts: false
  any_errors_fatal: true
  serial: 1
  tasks:
    - name: Restart the node unless it is the active controller
      ansible.builtin.include_role: {name: skiff, tasks_from: turn}
      vars: {skiff_last_round: false}
      when: skiff_due

- name: Take the active controller last
  hosts: "{{ node | default('skiff') }}"
  become: true
  gather_facts: false
  any_errors_fatal: true
  serial: 1
  tasks:
    - name: Restart the node
      ansible.builtin.include_role: {name: skiff, tasks_from: turn}
      vars: {skiff_last_round: true}
      when: skiff_due

- name: Confirm that the cluster is healthy
  hosts: "{{ node | default('skiff') }}"
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Check the cluster
      ansible.builtin.import_role: {name: skiff, tasks_from: healthy}
      run_once: true
      when: not ansible_check_mode
