---
# Sets skiff_listing.
- name: Wait until all nodes are up and all replicas are in sync
  ansible.builtin.command: "{{ skiff_client }} node list --json --bootstrap-server {{ skiff_bootstrap }}"
  register: skiff_listing
  until: not skiff_problems
  retries: "{{ skiff_polls }}"
  delay: "{{ skiff_poll_seconds }}"
  changed_when: false
  ignore_errors: true

- name: Stop at a cluster that is not healthy
  ansible.builtin.fail:
    msg: |-
      {{ skiff_problems }}
      No further node was touched. Run the playbook again when that is mended: it goes on from here.
  when: skiff_listing is failed
