# Planted bugs (common/mutant.h) in the replica's state machine: its transcripts must notice each.
MUTANTS_PARTITION := hw_ignores_own_flush hw_of_committed_isr isr_shrink_without_cas fenced_leader_acks stale_flush_counts \
                     fetch_before_flush join_of_old_incarnation truncate_to_watermark join_below_log_start
check-mutants-partition: mutant-programs ## planted bugs in the replica: the transcripts must notice each
	$(call HUNT_IN_TEST,tests/unit/test_partition,$(MUTANTS_PARTITION))
check-mutants: check-mutants-partition
.PHONY: check-mutants-partition
