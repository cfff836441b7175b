---
# The commands run on another host, since this one may be dead. Every step can be repeated.
- name: Read the inventory
  ansible.builtin.import_tasks: inventory.yml

- name: Refuse the last broker or controller
  ansible.builtin.fail:
    msg: This is the only broker or the only controller. Add another node first, or end the cluster with uninstall.yml.
  when: "[skiff_self] in [skiff_brokers, skiff_controllers]"

- name: Take the node out of the cluster
  delegate_to: "{{ via | default(groups.skiff | reject('in', ansible_play_hosts_all) | first) }}"
  block:
    - name: Ask for the members
      ansible.builtin.command: "{{ skiff_client }} node list --json --bootstrap-server {{ skiff_other_brokers }}"
      register: skiff_listing
      changed_when: false
      check_mode: false

    - name: Move all replicas to other brokers
      ansible.builtin.command: >-
        {{ skiff_client }} node drain {{ skiff_node_id }} --bootstrap-server {{ skiff_other_brokers }}
        {{ '--throttle ' ~ skiff_drain_throttle | quote if skiff_drain_throttle else '' }}
      changed_when: true
      when: "'broker' in skiff_member.get('roles', [])"

    - name: Take away the vote
      ansible.builtin.command: "{{ skiff_client }} quorum remove --yes {{ skiff_node_id }} --bootstrap-server {{ skiff_other_brokers }}"
      changed_when: true
      when: skiff_member.get('voter', false)

    - name: Stop the node for good
      ansible.builtin.shell:
        cmd: systemctl disable --now skiff && touch {{ skiff_marks.drained }}
        creates: "{{ skiff_marks.drained }}"
        removes: "{{ skiff_config_path }}"
      delegate_to: "{{ inventory_hostname }}"
      ignore_unreachable: true

    - name: Remove the node
      ansible.builtin.command: "{{ skiff_client }} node remove --yes {{ skiff_node_id }} --bootstrap-server {{ skiff_other_brokers }}"
      changed_when: true
      when: "'broker' in skiff_member.get('roles', [])"
