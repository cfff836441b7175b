---
# Does what site.yml does, and also replaces the program, with a newer or an older one.
- name: Upgrade
  ansible.builtin.import_playbook: site.yml
  vars:
    skiff_upgrading: true
