STREAMS_MUTANTS := streams_takes_held streams_shares_task_in_process streams_standby_beside_active streams_trusts_repeat \
                   streams_reads_topic_twice streams_joins_unequal consumer_commits_stale
STREAMS_MODEL_MUTANTS := streams_takes_held streams_shares_task_in_process streams_trusts_repeat consumer_answers_early
MUTANT_PROGRAMS += tests/unit/test_streams_group tests/unit/test_streams_model
check-mutants-streams: mutant-programs ## planted bugs in streams groups: each must be found
	$(call HUNT_IN_TEST,tests/unit/test_streams_group,$(STREAMS_MUTANTS))
	$(call HUNT_IN_TEST,tests/unit/test_streams_model,$(STREAMS_MODEL_MUTANTS))
check-mutants: check-mutants-streams
.PHONY: check-mutants-streams
