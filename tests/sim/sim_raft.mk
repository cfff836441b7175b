# Raft clusters in the simulator (tests/sim/programs/raft_sim.c).
RAFT_MUTANTS := vote_before_flush leader_counts_unflushed commit_of_old_term wiped_voter_votes truncate_without_conflict \
                recovered_without_commit replaced_at_once recovered_from_page_cache \
                change_before_own_commit two_changes_at_once change_without_joint leader_removes_itself removed_voter_is_not_told
# Guards against mistakes of operators, and generations: a story of tests/node/test_raft_voters.c must notice each.
VOTER_MUTANTS := voter_added_behind voter_added_unreached change_without_majority join_rests_at_two \
                 founded_without_all_seeds addresses_not_logged generation_ignored start_without_hearing_all
# These need a power cut at one exact operation, which tests/node/test_raft_store.c tries and random seeds seldom meet.
STORE_MUTANTS := cut_before_durable
check-mutants-raft: mutant-programs ## planted bugs in Raft: each must be found
	$(call HUNT_IN_TEST,tests/node/test_raft_voters,$(VOTER_MUTANTS))
	$(call HUNT_IN_TEST,tests/node/test_raft_store,$(STORE_MUTANTS))
	for m in $(RAFT_MUTANTS); do ! MUTANT=$$m build/mutants/tests/sim/programs/raft_sim --seeds 1-4000 --fail-fast || exit 1; done
NIGHTLY_COMPUTING += nightly-sim-raft
nightly-sim-raft: $(B)/tests/sim/programs/raft_sim
	$< --seeds 1000-6000
.PHONY: check-mutants-raft nightly-sim-raft
