# Planted bugs (common/mutant.h) in the offsets of transactions, and in the repair of hanging ones.
MUTANTS_STAGED := aborted_offsets_count offsets_in_marker_order staged_offset_is_stable refusal_frees_readers tombstone_spares_staged \
  staged_offset_expires snapshot_forgets_staged snapshot_overtakes_staged
MUTANTS_HANGING := hanging_without_proof hanging_despite_coordinator hanging_ignores_marker
MUTANT_PROGRAMS += tests/unit/test_group_staged tests/node/test_txn_offsets tests/node/test_hanging
check-mutants-txn-offsets: mutant-programs ## planted bugs in offsets of transactions and in hanging ones: each must be found
	$(call HUNT_IN_TEST,tests/unit/test_group_staged,$(MUTANTS_STAGED))
	$(call HUNT_IN_TEST,tests/node/test_txn_offsets,offsets_unverified)
	$(call HUNT_IN_TEST,tests/node/test_hanging,$(MUTANTS_HANGING))
check-mutants: check-mutants-txn-offsets
.PHONY: check-mutants-txn-offsets
