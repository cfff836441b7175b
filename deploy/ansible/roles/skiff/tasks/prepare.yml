---
# Finds out what has to change, and checks it. Touches nothing that a running node uses.
- name: Inspect
  ansible.builtin.import_tasks: inspect.yml

- name: Find the program on the control machine
  ansible.builtin.stat:
    path: "{{ skiff_package or skiff_binary }}"
    follow: true
    get_mime: false
    get_attributes: false
  register: skiff_source
  delegate_to: localhost
  become: false
  vars: {ansible_become: false}

- name: Compare the program
  ansible.builtin.set_fact:
    skiff_program_differs: "{{ not skiff_found.binary or skiff_source.stat.get('checksum') != skiff_found['package' if skiff_package else 'binary'] }}"

- name: Refuse an unsafe change
  ansible.builtin.fail:
    msg: "{{ skiff_objections }}"
  when: skiff_objections | length > 0
  vars:
    skiff_objections: |-
      {% if 'checksum' not in skiff_source.stat %}
      The control machine has no file {{ (skiff_package or skiff_binary) | realpath }}. Run make, or set skiff_binary or skiff_package.
      {% elif skiff_found.packaged and not skiff_package %}
      Skiff is installed from a package here. Set skiff_package, or run uninstall.yml for this host first.
      {% elif skiff_program_differs and skiff_found.binary and skiff_found.used_directories and skiff_upgrading is undefined %}
      The host has another program than {{ skiff_source.stat.path | realpath }}. Only upgrade.yml replaces it.
      {% endif %}
      {% if skiff_found.drained %}
      This node was drained. Take it out of the inventory. To use the host again, run uninstall.yml for it with skiff_purge_data, then add-node.yml.
      {% endif %}
      {% if skiff_found.used_directories and skiff_found.node_id not in ['', skiff_node_id | string] %}
      The host has the data of node {{ skiff_found.node_id }}, but skiff_node_id is {{ skiff_node_id }}. An id cannot change.
      {% endif %}
      {% if skiff_found.used_directories and skiff_found.roles not in [[], skiff_roles | sort] %}
      The node has the roles {{ skiff_found.roles }}. To change them, drain it and add it again.
      {% endif %}
      {% for path in skiff_found.used_directories | difference(skiff_directories) %}
      {{ path }} holds data, but is not in skiff_data_dirs. Put it back, or stop the node and move the data first.
      {% endfor %}
      {% if skiff_found.metadata_directory not in ['', skiff_settings.get('metadata.log.dir', skiff_data_dirs[0])] %}
      {{ skiff_found.metadata_directory }} holds the metadata. It must stay the first of skiff_data_dirs, or be metadata.log.dir.
      {% endif %}

- name: Install the libraries
  ansible.builtin.apt:
    name: "{{ skiff_found.missing_packages }}"
    cache_valid_time: 3600
  when: skiff_found.missing_packages | length > 0

- name: Stage the program
  ansible.builtin.include_tasks: stage.yml
  when: skiff_found.staged != skiff_source.stat.checksum

- name: Stage the tool's credentials
  ansible.builtin.template: {src: client.properties.j2, dest: "{{ skiff_stage }}/client.properties", mode: "0600"}
  diff: false
  check_mode: false
  when: skiff_client_settings | length > 0 and (not ansible_check_mode or skiff_found.staged | length > 0)

- name: Find out whether the cluster replicates by default
  ansible.builtin.command:
    cmd: /bin/sh
    stdin: "{{ lookup('ansible.builtin.template', 'replicates.sh.j2') }}"
  register: skiff_replication
  failed_when: false
  changed_when: false
  check_mode: false

- name: Compose the settings
  ansible.builtin.set_fact:
    skiff_config: "{{ lookup('ansible.builtin.template', 'server.properties.j2') }}"
  vars: {skiff_replicates: "{{ skiff_replication.rc == 0 }}"}

# A node only warns of a setting that it does not know. Here that is an error, since nobody would read the warning.
- name: Validate the settings
  ansible.builtin.shell:
    cmd: "{{ skiff_staged_program }} server --check-config /dev/stdin"
    stdin: "{{ skiff_config }}"
  register: skiff_validation
  failed_when: skiff_validation.rc != 0 or 'there is no setting' in skiff_validation.stderr
  changed_when: false
  check_mode: false
  when: not ansible_check_mode or skiff_found.staged == skiff_source.stat.checksum

- name: Show the warnings about the settings
  ansible.builtin.debug:
    var: skiff_validation.stderr_lines
  when: skiff_validation.stderr | default('') | length > 0

- name: Compare the files
  ansible.builtin.set_fact:
    skiff_differs:
      config: "{{ skiff_found.config != skiff_config | hash('sha1') }}"
      drop_in: "{{ skiff_found.drop_in != lookup('ansible.builtin.template', 'drop-in.conf.j2') | hash('sha1') }}"
      unit: "{{ skiff_found.unit != ('' if skiff_package else lookup('ansible.builtin.file', 'skiff.service', rstrip=false) | hash('sha1')) }}"

- name: Decide whether the running node must restart
  ansible.builtin.set_fact:
    skiff_due: "{{ skiff_found.running and (skiff_found.changing or skiff_program_differs or skiff_differs.values() is any) }}"
