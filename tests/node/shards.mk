# Programs of this folder that `make long-sim` runs a second time, on nodes with three shards. The others look into the files or the timing of one.
SHARDED_TESTS := cluster_admin controller_death cut_off error_versions full_disk group_coordinator handlers log_admin produce_records \
                 produce_refusal produce_txn refusal settings_told tiers txn_coordinator waiting_requests
SHARDED_PROGRAMS := $(addprefix build/asan/tests/node/test_,$(SHARDED_TESTS) request_limits)
