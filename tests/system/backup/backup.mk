# skiff backup and skiff restore, with real processes.
BACKUP_TESTS := tests/backup/round_trip.sh tests/backup/disturbed.sh tests/backup/compacted.sh tests/backup/transactions.sh
CHECK_RUN += tests/backup/round_trip.sh tests/backup/transactions.sh
DEPLOY_RUN += $(filter-out $(CHECK_RUN),$(BACKUP_TESTS))
check-backup: all $(addprefix $(B)/,probe admin group-watch failover-client) ## back up and restore, also damaged backups and while leaders die
	tests/run.py $(BACKUP_TESTS)
.PHONY: check-backup
