---
- name: Prepare
  ansible.builtin.import_tasks: prepare.yml

# Stopped nodes start together: the controllers of a new cluster wait for each other.
- name: Install and start a node that does not run
  ansible.builtin.include_tasks: start.yml
  when: not skiff_found.running

- name: Start the node at boot
  ansible.builtin.systemd: {name: skiff, enabled: true}
  when: skiff_found.running and not skiff_found.enabled
