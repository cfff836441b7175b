# Planted bugs (common/mutant.h) in the replica's state machine: its transcripts must notice each.
MUTANTS_PARTITION := hw_ignores_own_flush hw_of_committed_isr isr_shrink_without_cas fenced_leader_acks stale_flush_counts \
                     fetch_before_flush join_of_old_incarnation truncate_to_watermark join_below_log_start
check-mutants-partition: mutant-programs ## planted bugs in the replica: the transcripts must notice each
	$(call HUNT_IN_TEST,tests/unit/test_partition,$(MUTANTS_PARTITION))
check-mutants: check-mutants-partition
.PHONY: check-mutants-partition

# The same for the transactions of a log and of a partition.
MUTANTS_LOG_TXN := stable_ignores_open_txn stable_before_marker_commits abort_is_not_indexed aborts_without_checksum snapshot_before_aborts \
  recovery_forgets_aborts recovery_forgets_unstable truncation_keeps_aborts cleaner_forgets_aborts patch_keeps_aborts \
  cleaner_overtakes_retention recovery_ignores_abort_list skipped_batches_are_forgotten
MUTANTS_PARTITION_TXN := append_ignores_guard late_marker_ends_next_txn marker_of_old_coordinator
MUTANT_PROGRAMS += tests/node/test_log_txn tests/node/test_partition_txn tests/node/test_produce_txn
check-mutants-partition-txn: mutant-programs ## planted bugs in markers, stable offsets and aborted transactions: each must be found
	$(call HUNT_IN_TEST,tests/node/test_log_txn,$(MUTANTS_LOG_TXN))
	$(call HUNT_IN_TEST,tests/node/test_partition_txn,$(MUTANTS_PARTITION_TXN))
	$(call HUNT_IN_TEST,tests/node/test_produce_txn,produce_skips_verification)
check-mutants: check-mutants-partition-txn
.PHONY: check-mutants-partition-txn
