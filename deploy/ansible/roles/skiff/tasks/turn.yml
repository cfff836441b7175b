---
# The turn of one running node in roll.yml. The active controller passes in the first round, so that a roll costs one election.
- name: Check the cluster before the restart
  ansible.builtin.import_tasks: healthy.yml
  when: not ansible_check_mode

- name: Change and restart the node
  when: ansible_check_mode or skiff_last_round or (skiff_listing.stdout | from_json).active_controller != skiff_self.id
  block:
    - name: Install
      ansible.builtin.include_tasks: install.yml
      when: skiff_restart_only is undefined

    - name: Restart
      ansible.builtin.import_tasks: restart.yml
      when: not ansible_check_mode

    - name: End the turn
      ansible.builtin.set_fact:
        skiff_due: false
