# Programs of this folder that run a second time, on nodes with three shards. The others look into the files or the timing of one.
SHARDED_TESTS := cluster_admin controller_death cut_off error_versions full_disk group_coordinator handlers log_admin produce_records \
                 produce_refusal produce_txn refusal settings_told tiers txn_coordinator waiting_requests
CHECK_C_AGAIN += $(SHARDED_TESTS:%='TEST_SHARDS=3 build/asan/tests/node/test_%')
UNIT_SLOW_RUN := $(UNIT_SLOW) 'TEST_SHARDS=3 $(B)/tests/node/test_request_limits'
