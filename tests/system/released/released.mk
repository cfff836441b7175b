# What earlier releases wrote and say: their data opens, their nodes work beside today's.
RELEASED_DATA := tests/released/version.sh tests/released/old_data.sh
CHECK_RUN += $(RELEASED_DATA)
# These run a released program.
RELEASED_RUN += $(addprefix tests/released/,mixed_versions.sh journal.sh moved_log.sh saved_index.sh first_cleaning.sh old_controller.sh)
RELEASED_LONG := tests/released/mixed_roles.sh tests/released/mixed_af3dc46a.sh
DEPLOY_RUN_RELEASED += $(RELEASED_LONG)
released-build:
	@tests/released/build.sh
check-released: all $(INTEGRATION_NEEDS) released-build ## open the data of released versions; run their nodes and today's in one cluster
	tests/run.py -t 900 $(RELEASED_DATA) $(RELEASED_RUN) $(RELEASED_LONG)
.PHONY: released-build check-released
