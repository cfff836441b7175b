# docs/RUNBOOK.md and deploy/monitoring.
CHECK_RUN += tests/runbook/names.sh
test-runbook: all $(B)/admin $(B)/failover-client $(B)/disk-fault.so ## run every step of the runbook, with a real Prometheus
	tests/run.py -t 1800 tests/runbook/names.sh tests/runbook/jobs.sh tests/runbook/alerts.sh
DEPLOY_RUN_RELEASED += tests/runbook/jobs.sh tests/runbook/alerts.sh
.PHONY: test-runbook
