---
- name: Clear the stage
  ansible.builtin.shell: rm -f {{ skiff_stage }}/staged.sha1 && install -d {{ skiff_staged_program | dirname }}
  changed_when: true

- name: Copy the program to the stage
  ansible.builtin.copy:
    src: "{{ skiff_source.stat.path }}"
    dest: "{{ skiff_stage ~ '/skiff.deb' if skiff_package else skiff_staged_program }}"
    mode: "{{ '0644' if skiff_package else '0755' }}"
  diff: false

- name: Unpack the package on the stage
  ansible.builtin.command: dpkg-deb --extract {{ skiff_stage }}/skiff.deb {{ skiff_stage }}
  changed_when: true
  when: skiff_package | length > 0

- name: Record what is staged
  ansible.builtin.shell: echo {{ skiff_source.stat.checksum }} >{{ skiff_stage }}/staged.sha1
  changed_when: true
