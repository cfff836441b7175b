---
- name: Inspect
  ansible.builtin.import_tasks: inspect.yml

- name: Stop the node
  ansible.builtin.systemd: {name: skiff, state: stopped, enabled: false}
  when: skiff_found.running or skiff_found.enabled

- name: Remove the package
  ansible.builtin.command: apt-get purge --yes -o DPkg::Lock::Timeout={{ skiff_wait_seconds }} skiff
  environment: {DEBIAN_FRONTEND: noninteractive}
  changed_when: true
  when: skiff_found.packaged

- name: Purge the data
  when: skiff_purge_data | bool
  block:
    # Only directories with a meta.properties, so a mistyped path deletes nothing. The directories stay: they may be mount points.
    - name: Empty the data directories
      ansible.builtin.shell: >-
        cd {{ item | quote }} && find . -xdev -mindepth 1 ! -path './lost+found*' ! -path ./meta.properties -delete
        && chown root:root . && rm meta.properties
      loop: "{{ skiff_found.used_directories }}"
      changed_when: true

    - name: Remove the user
      ansible.builtin.user: {name: skiff, state: absent}

- name: Remove the files
  ansible.builtin.file: {path: "{{ item }}", state: absent}
  loop:
    - /usr/bin/skiff
    - /var/lib/skiff-node
    - "{{ skiff_unit_path }}"
    - "{{ skiff_drop_in_path | dirname }}"
    - "{{ skiff_stage }}"
    - "{{ skiff_config_path | dirname }}"
  notify: Reload systemd
