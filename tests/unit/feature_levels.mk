# Planted bugs (common/mutant.h) in the checks that keep from older nodes what they cannot read.
MUTANT_PROGRAMS += tests/unit/test_feature_control tests/unit/test_group_settings
check-mutants-levels: mutant-programs ## planted bugs in the checks of skiff.version: each must be found
	$(call HUNT_IN_TEST,tests/unit/test_feature_control,feature_before_its_level)
	$(call HUNT_IN_TEST,tests/unit/test_group_settings,group_config_before_its_level)
check-mutants: check-mutants-levels
.PHONY: check-mutants-levels
