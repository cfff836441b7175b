# Planted bugs (common/mutant.h) in the transaction coordinator.
MUTANTS_TXN_CORE := txn_answer_before_commit txn_end_keeps_epoch txn_fence_keeps_epoch txn_load_forgets_markers txn_markers_before_decision \
                    txn_no_lease txn_no_timeout txn_retry_is_fenced txn_verify_always txn_zombie_learns_epoch
MUTANT_PROGRAMS += tests/unit/test_transactions tests/node/test_txn_coordinator
check-mutants-txn-coordinator: mutant-programs ## planted bugs in the transaction coordinator: each must be found
	$(call HUNT_IN_TEST,tests/unit/test_transactions,$(MUTANTS_TXN_CORE))
	$(call HUNT_IN_TEST,tests/node/test_txn_coordinator,txn_late_marker txn_marker_not_repeated)
check-mutants: check-mutants-txn-coordinator
.PHONY: check-mutants-txn-coordinator
