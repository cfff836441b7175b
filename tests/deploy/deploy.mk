# Tests on hosts of their own (hosts.sh).
DEPLOY_RUN += tests/deploy/cluster.sh tests/deploy/roles.sh tests/deploy/secure.sh
test-deploy: all deb $(B)/failover-client $(B)/group-watch $(B)/admin ## install, upgrade, grow and heal clusters on Debian hosts that it boots (root)
	tests/run.py -t 3600 $(DEPLOY_RUN)
NIGHTLY += test-deploy
.PHONY: test-deploy
