---
# Otherwise the package would restart the node, and the playbook would restart it again.
- name: Stop the node
  ansible.builtin.systemd: {name: skiff, state: stopped, enabled: false}
  when: skiff_found.running

- name: Remove the unit that came with the binary
  ansible.builtin.file: {path: "{{ skiff_unit_path }}", state: absent}
  when: skiff_differs.unit

# The apt module would skip a package that was rebuilt under the same version.
- name: Install the package
  ansible.builtin.shell: >-
    apt-get install --yes --reinstall --allow-downgrades --no-install-recommends
    -o Dpkg::Options::=--force-confold -o DPkg::Lock::Timeout={{ skiff_wait_seconds }} {{ skiff_stage }}/skiff.deb
    && cp {{ skiff_stage }}/staged.sha1 {{ skiff_package_checksum_path }}
  environment: {DEBIAN_FRONTEND: noninteractive}
  changed_when: true
