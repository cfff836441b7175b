---
# Puts in place what prepare.yml has checked. The caller restarts the node, which removes the mark.
- name: Mark the node as changing
  ansible.builtin.file: {path: "{{ skiff_marks.changing }}", state: touch, mode: "0644"}
  diff: false
  notify: Reload systemd

- name: Make the data directories
  ansible.builtin.file: {path: "{{ item }}", state: directory, owner: skiff, group: skiff, mode: "0750"}
  loop: "{{ skiff_directories | difference(skiff_found.used_directories) }}"

- name: Make the directories for the settings
  ansible.builtin.file: {path: "{{ item | dirname }}", state: directory, mode: "0755"}
  loop: ["{{ skiff_config_path }}", "{{ skiff_drop_in_path }}"]
  when: not (skiff_found.config and skiff_found.drop_in)

- name: Write server.properties
  ansible.builtin.template: {src: server.properties.j2, dest: "{{ skiff_config_path }}", owner: root, group: skiff, mode: "0640"}
  diff: "{{ ansible_diff_mode and not skiff_has_secrets }}"
  when: skiff_differs.config

- name: Write client.properties
  ansible.builtin.template: {src: client.properties.j2, dest: "{{ skiff_client_config_path }}", owner: root, group: skiff, mode: "0640"}
  diff: false
  when: skiff_client_settings | length > 0

- name: Write the limits of the service
  ansible.builtin.template: {src: drop-in.conf.j2, dest: "{{ skiff_drop_in_path }}", mode: "0644"}
  when: skiff_differs.drop_in

- name: Install the unit
  ansible.builtin.copy: {src: skiff.service, dest: "{{ skiff_unit_path }}", mode: "0644"}
  when: skiff_differs.unit and not skiff_package

- name: Install the binary
  ansible.builtin.copy:
    src: "{{ skiff_source.stat.path if ansible_check_mode else skiff_staged_program }}"
    remote_src: "{{ not ansible_check_mode }}"
    dest: /usr/bin/skiff
    mode: "0755"
  diff: false
  when: skiff_program_differs and not skiff_package

- name: Install the package
  ansible.builtin.include_tasks: package.yml
  when: skiff_package | length > 0 and (skiff_program_differs or skiff_differs.unit)

- name: Let systemd read the files
  ansible.builtin.meta: flush_handlers
