CONSUMER_MUTANTS := consumer_takes_held consumer_answers_early consumer_keeps_refused consumer_trusts_repeat consumer_commits_stale \
                    upgrade_forgets_owned downgrade_stays_stable
MUTANT_PROGRAMS += tests/unit/test_consumer_group
check-mutants-consumers: mutant-programs ## planted bugs in groups of the consumer protocol: each must be found
	$(call HUNT_IN_TEST,tests/unit/test_consumer_group,$(CONSUMER_MUTANTS))
check-mutants: check-mutants-consumers
.PHONY: check-mutants-consumers
