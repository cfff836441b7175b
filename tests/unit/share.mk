# Planted bugs in the cores of share groups, by the test that must find them.
SHARE_WINDOW_MUTANTS := share_trusts_late_ack share_ignores_owner share_close_releases_all share_start_passes_held share_gives_up_early \
                        share_release_not_saved share_renew_ignored share_lock_never_ends share_ignores_due share_letter_before_save
SHARE_RUNS_MUTANTS := share_delivers_aborted share_letters_markers
SHARE_STATE_MUTANTS := share_count_beats_end share_old_leader_writes share_old_state_writes share_repeat_resets
SHARE_GROUP_MUTANTS := share_assigns_unready share_topic_half_ready share_trusts_old_report share_reset_keeps_epoch
MUTANT_PROGRAMS += $(addprefix tests/unit/test_share_,window runs state group)
check-mutants-share: mutant-programs ## planted bugs in the cores of share groups: each must be found
	$(call HUNT_IN_TEST,tests/unit/test_share_window,$(SHARE_WINDOW_MUTANTS))
	$(call HUNT_IN_TEST,tests/unit/test_share_runs,$(SHARE_RUNS_MUTANTS))
	$(call HUNT_IN_TEST,tests/unit/test_share_state,$(SHARE_STATE_MUTANTS))
	$(call HUNT_IN_TEST,tests/unit/test_share_group,$(SHARE_GROUP_MUTANTS))
check-mutants: check-mutants-share
.PHONY: check-mutants-share
