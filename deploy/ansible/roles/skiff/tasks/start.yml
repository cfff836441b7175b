---
- name: Make the group
  ansible.builtin.group: {name: skiff, system: true}

- name: Make the user
  ansible.builtin.user: {name: skiff, group: skiff, system: true, home: /var/lib/skiff, create_home: false, shell: /usr/sbin/nologin}

- name: Install
  ansible.builtin.import_tasks: install.yml

- name: Start
  ansible.builtin.import_tasks: restart.yml
  when: not ansible_check_mode
