# Simulated clusters.  The linker gives every allocation to the simulated node that makes it (tests/sim/memory.c).
SIM_WRAP := $(foreach f,alloc calloc realloc free strndup strdup,-Wl,--wrap=mem_$(f))
SIM_PROGRAMS := sim $(addprefix tests/sim/programs/,raft_sim group_sim txn_sim share_sim tier_sim)
$(B)/sim: $(B)/tests/sim/main.o
$(addprefix $(B)/,$(filter-out sim,$(SIM_PROGRAMS))): %: %.o
$(SIM_PROGRAMS:%=$(B)/%): $(B)/libsim.a $(PURE_ARCHIVES)
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) $(SIM_WRAP) -o $@ $(filter %.o,$^) $(call GROUP,$(filter %.a,$^)) $(LIBS)
# Its crashes take the process's memory, too.
$(B)/tests/node/test_raft_store: private LDFLAGS_MODE := $(LDFLAGS_MODE) $(SIM_WRAP)

# `make check` runs each simulator's default seeds in the release build, and a tenth of them with sanitizers.
SIM_RUN_RELEASE := $(SIM_PROGRAMS:%=build/release/%)
SIM_RUN_ASAN := 'build/asan/sim --runs 20' 'build/asan/tests/sim/programs/raft_sim --runs 20' \
                'build/asan/tests/sim/programs/group_sim --runs 4' 'build/asan/tests/sim/programs/txn_sim --runs 4' \
                'build/asan/tests/sim/programs/share_sim --runs 3' 'build/asan/tests/sim/programs/tier_sim --runs 4'
sim: $(SIM_PROGRAMS:%=$(B)/%) ## build the simulators
check-sim: sim ## run each simulator's default seeds
	tests/run.py $(SIM_PROGRAMS:%=$(B)/%)
.PHONY: sim check-sim

# Planted bugs (common/mutant.h), each with the faults that bring it out where chance takes long: some of at most 3,000 seeds must find it.
# A stale flush is hunted in the transcripts of one partition: a replica asks its leader for nothing while it flushes, and so cuts nothing.
MUTANTS := hw_ignores_own_flush truncate_to_watermark isr_shrink_without_cas fenced_leader_acks hw_of_committed_isr \
           fetch_before_flush vote_before_flush:vote,kill wiped_voter_votes:amnesia \
           age_by_wall_clock:calendar retention_comes_early page_cache_believed:eio,power recovery_without_limit:depose,power,isolate \
           join_before_epoch_start:kill,isolate,pause late_copy_of_proposal_wins:kill,isolate,cut,pause elr_keeps_dropped:wipe,kill,power,stop \
           old_copy_keeps_vote:restore,kill old_copy_keeps_claim:restore,kill full_disk_is_final:full \
           truncation_reads_on_loop:kill,isolate,pause read_error_is_swallowed:eio-read patience_counts_pauses:pause,stall \
           emptied_log_forgets_epoch:unclean,kill producers_age_by_wall_clock:calendar,kill \
           refused_beginning_is_forgotten:full,isolate,kill,recreate \
           journal_released_before_write_back:power,stall journal_entry_counts_before_write:power,power-all \
           journal_replays_across_truncation:depose,power,isolate \
           journal_replays_into_cleaned:kill,power cleaner_ignores_replicas:kill,isolate old_copy_misses_tombstones:restore,kill \
           claims_forget_shard_damage:rot
# tests/node/test_log_clean.c must find each of these.
CLEANER_MUTANTS := cleaner_forgets_producers cleaner_forgets_epochs cleaner_believes_aborted cleaner_drops_markers_early \
                   cleaner_ignores_horizon cleaner_passes_watermark swap_before_commit recovery_drops_swap
# The power cuts of tests/node/test_journal_crash.c must find each of these.
JOURNAL_MUTANTS := journal_released_before_write_back journal_reuses_before_release_is_durable journal_entry_counts_before_write \
                   journal_entry_after_gap journal_replays_across_truncation truncation_before_write_back
# One make builds them all: with -j, several would write the same archives at once.
MUTANT_PROGRAMS := sim tests/sim/programs/raft_sim tests/sim/programs/group_sim tests/node/test_raft_voters \
                   tests/node/test_raft_store tests/node/test_journal_crash tests/node/test_log_clean tests/unit/test_partition \
                   tests/unit/test_group_snapshot tests/sim/programs/txn_sim tests/node/test_shards tests/sim/programs/share_sim \
                   tests/sim/programs/tier_sim tests/unit/test_tier tests/node/test_tier_read tests/node/test_tiers
mutant-programs:
	$(MAKE) MODE=mutants CFLAGS=-DSKIFF_MUTANTS $(MUTANT_PROGRAMS:%=build/mutants/%)
# $(call HUNT_IN_TEST,PROGRAM,MUTANTS): the test program passes as it is, and fails with each mutant.
HUNT_IN_TEST = build/mutants/$1 && for m in $2; do \
  if MUTANT=$$m build/mutants/$1 >/dev/null 2>&1; then echo "not ok - mutant $$m lives"; exit 1; fi; \
  echo "ok - mutant $$m dies"; done
check-mutants-journal: mutant-programs ## planted bugs in the journal: each must be found
	$(call HUNT_IN_TEST,tests/node/test_journal_crash,$(JOURNAL_MUTANTS))
check-mutants-cleaner: mutant-programs ## planted bugs in compaction: each must be found
	$(call HUNT_IN_TEST,tests/node/test_log_clean,$(CLEANER_MUTANTS))
check-mutants: mutant-programs check-mutants-cleaner check-mutants-raft check-mutants-journal ## planted bugs in whole clusters: each must be found
	for m in $(MUTANTS); do case $$m in *:*) faults="--faults $${m#*:}";; *) faults=;; esac; \
	    ! MUTANT=$${m%%:*} build/mutants/sim --runs 3000 --fail-fast $$faults || exit 1; done
nightly-sim:
	@$(MAKE) --no-print-directory MODE=asan build/asan/sim
	build/asan/sim --runs 2000
NIGHTLY_COMPUTING += check-mutants nightly-sim
.PHONY: nightly-sim check-mutants check-mutants-journal mutant-programs
GROUP_MUTANTS := coordinator_without_lease removal_without_leader_epoch consumer_takes_held consumer_answers_early
check-mutants-groups: mutant-programs ## planted bugs that only groups or quick moves of replicas bring to light: they must be found
	for m in $(GROUP_MUTANTS); do ! MUTANT=$$m build/mutants/tests/sim/programs/group_sim --seeds 1-3000 --fail-fast || exit 1; done
	$(call HUNT_IN_TEST,tests/unit/test_group_snapshot,snapshot_undoes_commit)
check-mutants: check-mutants-groups
# Those that take many seeds here are hunted only in the tests of their rooms (tests/unit/*.mk).
TXN_MUTANTS := txn_answer_before_commit txn_end_keeps_epoch txn_fence_keeps_epoch txn_load_forgets_markers txn_marker_not_repeated \
               txn_no_timeout txn_retry_is_fenced txn_verify_always produce_skips_verification offsets_unverified \
               aborted_offsets_count staged_offset_is_stable snapshot_forgets_staged hanging_despite_coordinator hanging_without_proof \
               stable_ignores_open_txn abort_is_not_indexed recovery_forgets_aborts cleaner_forgets_aborts snapshot_before_aborts \
               aborts_without_checksum
check-mutants-txn-sim: mutant-programs ## planted bugs in transactions, in whole clusters: each must be found
	for m in $(TXN_MUTANTS); do ! MUTANT=$$m build/mutants/tests/sim/programs/txn_sim --seeds 1-1000 --fail-fast || exit 1; done
check-mutants: check-mutants-txn-sim
# The others are hunted only in the tests of their cores (tests/unit/share.mk).
SHARE_MUTANTS := share_answers_early share_ignores_failed_save share_old_leader_writes share_window_outlives_leader share_log_cut_early \
                 share_start_not_saved share_misses_reset share_waits_out_lock share_letter_not_awaited share_letters_markers \
                 share_trusts_late_ack share_start_passes_held share_gives_up_early share_release_not_saved share_renew_ignored \
                 share_lock_never_ends share_close_releases_all share_ignores_due share_delivers_aborted
check-mutants-share-sim: mutant-programs ## planted bugs in share groups, in whole clusters: each must be found
	for m in $(SHARE_MUTANTS); do ! MUTANT=$$m build/mutants/tests/sim/programs/share_sim --seeds 1-2000 --fail-fast || exit 1; done
check-mutants: check-mutants-share-sim
nightly-sim-coordinators: mutant-programs
	build/mutants/tests/sim/programs/share_sim --seeds 1-3000
	build/mutants/tests/sim/programs/txn_sim --seeds 1-3000
	build/mutants/tests/sim/programs/group_sim --seeds 1-1000
NIGHTLY_COMPUTING += nightly-sim-coordinators
.PHONY: check-mutants-share-sim check-mutants-groups check-mutants-txn-sim nightly-sim-coordinators
TIER_MUTANTS := tier_copies_uncommitted tier_copies_open_transactions tier_deletes_uncopied tier_keeps_deleted_records \
                tier_ignores_compaction tier_leader_has_other_history
TIER_UNIT_MUTANTS := tier_takes_old_leader tier_sweeps_later_leader
TIER_READ_MUTANTS := tier_believes_store tier_serves_replaced_batches tier_forgets_aborts
TIER_NODE_MUTANTS := tier_adopts_nothing tier_seeds_no_producers tier_believes_seed tier_follows_local_start tier_reaps_before_all_know
check-mutants-tiers: mutant-programs ## planted bugs in tiered storage: each must be found
	for m in $(TIER_MUTANTS); do ! MUTANT=$$m build/mutants/tests/sim/programs/tier_sim --seeds 1-1000 --fail-fast || exit 1; done
	$(call HUNT_IN_TEST,tests/unit/test_tier,$(TIER_UNIT_MUTANTS))
	$(call HUNT_IN_TEST,tests/node/test_tier_read,$(TIER_READ_MUTANTS))
	$(call HUNT_IN_TEST,tests/node/test_tiers,$(TIER_NODE_MUTANTS))
check-mutants: check-mutants-tiers
nightly-sim-tiers: mutant-programs
	build/mutants/tests/sim/programs/tier_sim --seeds 1-3000
NIGHTLY_COMPUTING += nightly-sim-tiers
.PHONY: check-mutants-tiers nightly-sim-tiers
