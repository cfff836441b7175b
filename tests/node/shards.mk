# Programs of this folder that run a second time, on nodes with three shards. The others look into the files or the timing of one.
SHARDED_TESTS := cluster_admin controller_death cut_off error_versions full_disk group_coordinator handlers log_admin produce_records \
                 produce_refusal produce_txn refusal request_limits settings_told tiers txn_coordinator waiting_requests
CHECK_C_AGAIN += $(SHARDED_TESTS:%='TEST_SHARDS=3 build/asan/tests/node/test_%')

SHARD_MUTANTS := reshard_after_crash fold_forgets_offsets one_shard_hears_of_gap shards_cut_for_followers heartbeat_ignores_shards
check-mutants-shards: mutant-programs ## planted bugs in shards: each must be found
	$(call HUNT_IN_TEST,tests/node/test_shards,$(SHARD_MUTANTS))
check-mutants: check-mutants-shards
.PHONY: check-mutants-shards
