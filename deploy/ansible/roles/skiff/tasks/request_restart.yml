---
- name: Inspect
  ansible.builtin.import_tasks: inspect.yml

- name: Choose all nodes, or those that an earlier run left
  ansible.builtin.set_fact:
    skiff_restart_only: true
    skiff_due: "{{ skiff_found.restart or ansible_play_hosts | map('extract', hostvars, ['skiff_found', 'restart']) is not any }}"

- name: Refuse a node with an unfinished change
  ansible.builtin.fail:
    msg: A run of site.yml or upgrade.yml stopped at this node. Run that playbook again first.
  when: skiff_found.changing

- name: Mark the node for a restart
  ansible.builtin.file: {path: "{{ skiff_marks.restart }}", state: touch, mode: "0644"}
  diff: false
  when: skiff_due
