---
- name: Read the inventory
  ansible.builtin.import_tasks: inventory.yml

- name: Inspect the host
  ansible.builtin.command:
    cmd: /bin/sh
    stdin: "{{ lookup('ansible.builtin.template', 'inspect.sh.j2') }}"
  register: skiff_inspection
  changed_when: false
  check_mode: false

- name: Note what is on the host
  ansible.builtin.set_fact:
    skiff_found: "{{ skiff_inspection.stdout | from_yaml }}"
