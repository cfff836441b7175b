# What earlier releases wrote and say: their data opens, their nodes work beside today's.
RELEASED := $(addprefix tests/released/,version.sh old_data.sh mixed_versions.sh journal.sh moved_log.sh saved_index.sh first_cleaning.sh old_controller.sh)
CHECK_RUN += $(RELEASED)
check-released: all $(INTEGRATION_NEEDS) ## open the data of released versions; run their nodes and today's in one cluster
	tests/run.py -t 900 $(RELEASED) tests/released/mixed_roles.sh
NIGHTLY += check-released
.PHONY: check-released
