---
# meta/argument_specs.yml describes these. skiff_node_id has no default: an id must not change with the order of the inventory.
skiff_roles: [broker, controller]
skiff_rack: ""
skiff_host: ""
skiff_listeners:
  - {name: PLAINTEXT, bind: ":9092"}
skiff_controller_listener: {name: CONTROLLER, bind: ":9093"}
skiff_http_listener: 127.0.0.1:9644
skiff_registry_listener: ""
skiff_data_dirs: [/var/lib/skiff]
skiff_settings: {}
skiff_memory_max: infinity

skiff_tls: none
skiff_tls_key: ""
skiff_tls_certificate: ""
skiff_tls_authority: ""
skiff_sasl: none
skiff_node_password: ""
skiff_acls: none

skiff_binary: "{{ role_path }}/../../../../build/release/skiff"
skiff_package: ""

skiff_topics: []
skiff_cluster_file: ""
skiff_passwords: {}
skiff_prune: false
skiff_delete_records: false
skiff_wait_seconds: 600
skiff_drain_throttle: ""
skiff_purge_data: false
