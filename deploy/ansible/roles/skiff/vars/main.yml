---
skiff_config_path: /etc/skiff/server.properties
skiff_client_config_path: /etc/skiff/client.properties
skiff_unit_path: /etc/systemd/system/skiff.service
skiff_drop_in_path: /etc/systemd/system/skiff.service.d/ansible.conf

# The stage holds the program that is to be installed, so that it can check the settings while the old one runs.
skiff_stage: /usr/local/lib/skiff
skiff_staged_program: "{{ skiff_stage }}/usr/bin/skiff"
skiff_client: "env SKIFF_COMMAND_CONFIG={{ skiff_stage ~ '/client.properties' if skiff_client_settings else '' }} {{ skiff_staged_program }}"
skiff_package_checksum_path: "{{ skiff_stage }}/installed-package.sha1"

# Marks let a later run go on where one stopped. The first two are in /run because a reboot also restarts the node.
skiff_marks:
  changing: /run/skiff-changing
  restart: /run/skiff-restart-requested
  drained: /etc/skiff/drained

# A library of the program, and the Debian package that has or provides it.
skiff_libraries:
  libuv.so.1: libuv1
  libssl.so.3: libssl3
  libcurl.so.4: libcurl4
  libpcre2-8.so.0: libpcre2-8-0
  libgssapi_krb5.so.2: libgssapi-krb5-2
  libzstd.so.1: libzstd1
  liblz4.so.1: liblz4-1
  libz.so.1: zlib1g
  libsnappy.so.1: libsnappy1v5
  libprotobuf-c.so.1: libprotobuf-c1
  libjansson.so.4: libjansson4
  libyaml-0.so.2: libyaml-0-2
  librdkafka.so.1: librdkafka1
  libmicrohttpd.so.12: libmicrohttpd12

# Settings that the role writes from its own variables.
skiff_reserved_settings:
  [node.id, broker.id, process.roles, broker.rack, listeners, advertised.listeners, listener.security.protocol.map, inter.broker.listener.name,
   controller.listener.names, controller.quorum.voters, admin.http.listener, schema.registry.listener, log.dirs, log.dir]

# What skiff_tls, skiff_sasl and skiff_acls mean for a node, and for a client that nodes at this step and at the neighbouring ones take.
skiff_security: "{{ lookup('ansible.builtin.template', 'security.json.j2', convert_data=false) | from_json }}"
skiff_client_settings: "{{ skiff_security.client }}"
skiff_has_secrets: "{{ skiff_tls != 'none' or skiff_sasl != 'none' }}"
# Otherwise a module's arguments, with keys and passwords, are written to the host's journal.
ansible_no_target_syslog: true

skiff_absent_states: [down, unreachable, unregistered]
skiff_poll_seconds: 2
skiff_polls: "{{ skiff_wait_seconds | int // skiff_poll_seconds + 1 }}"

skiff_self: "{{ skiff_nodes | selectattr('name', '==', inventory_hostname) | first }}"
skiff_brokers: "{{ skiff_nodes | selectattr('roles', 'contains', 'broker') }}"
skiff_controllers: "{{ skiff_nodes | selectattr('roles', 'contains', 'controller') }}"
skiff_other_brokers: "{{ skiff_brokers | rejectattr('name', '==', inventory_hostname) | map(attribute='address') | join(',') }}"
# The address that the node has now comes last: it is the only one that answers when the inventory changes all ports.
skiff_bootstrap: "{{ (skiff_brokers | map(attribute='address') + skiff_found.addresses) | unique | join(',') }}"
skiff_directories: "{{ skiff_data_dirs + [skiff_settings.get('metadata.log.dir')] | select }}"

# Read from the results of tasks.
skiff_problems: "{{ lookup('ansible.builtin.template', 'problems.j2') | default('', true) | trim }}"
skiff_member: "{{ (skiff_listing.stdout | from_json).nodes | selectattr('id', '==', skiff_self.id) | first | default({}) }}"
