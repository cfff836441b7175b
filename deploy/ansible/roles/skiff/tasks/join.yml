---
# skiff_joining is "add" or "replace". Every step can be repeated, so a second run finishes an interrupted one.
- name: Prepare
  ansible.builtin.import_tasks: prepare.yml

- name: Make sure that the id is the right one
  when: not ansible_check_mode
  block:
    - name: Ask the other nodes for the members
      ansible.builtin.command: "{{ skiff_client }} node list --json --bootstrap-server {{ skiff_other_brokers or skiff_bootstrap }}"
      register: skiff_listing
      changed_when: false

    - name: Refuse the id
      ansible.builtin.fail:
        msg: "{{ skiff_objections }}"
      when: not skiff_found.used_directories and skiff_objections | length > 0
      vars:
        skiff_objections: |-
          {% if (skiff_listing.stdout | from_json).active_controller is none %}
          There is no active controller, so no node can join. Bring back a majority of the controllers first.
          {% elif skiff_member and skiff_member.state not in skiff_absent_states %}
          Node {{ skiff_node_id }} is running on {{ skiff_member.host }}. Choose another id, or stop that node and run replace-node.yml.
          {% elif skiff_joining == 'add' and skiff_member %}
          The cluster already has a node {{ skiff_node_id }}. Choose another id, or take its place with replace-node.yml.
          {% elif skiff_joining == 'replace' and not skiff_member %}
          The cluster has no node {{ skiff_node_id }} to replace. Give the host the id of the lost node, or run add-node.yml.
          {% elif skiff_member.get('voter') and skiff_member.host and not skiff_self.listeners[0].is_auto
               and skiff_self.address.rsplit(':', 1)[0].strip('[]') != skiff_member.host %}
          The other nodes know controller {{ skiff_node_id }} as {{ skiff_member.host }}. Give the new host that name or address.
          Or give it a new id and run add-node.yml, then drain.yml for the lost host.
          {% endif %}

- name: Install and start the node
  ansible.builtin.include_tasks: start.yml
  when: not skiff_found.running

- name: Wait until the node has its replicas and its vote again
  ansible.builtin.command: "{{ skiff_client }} node replace {{ skiff_node_id }} --bootstrap-server {{ skiff_bootstrap }}"
  changed_when: false
  when: skiff_joining == 'replace'

- name: Give the new controller a vote
  ansible.builtin.command: "{{ skiff_client }} quorum add {{ skiff_node_id }} --bootstrap-server {{ skiff_bootstrap }}"
  changed_when: true
  when: not ansible_check_mode and skiff_joining == 'add' and 'controller' in skiff_roles and not skiff_member.get('voter')
