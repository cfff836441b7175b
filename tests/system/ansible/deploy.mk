# Tests on hosts of their own (hosts.sh).
DEPLOY_RUN_RELEASED += tests/deploy/cluster.sh
DEPLOY_RUN += tests/deploy/roles.sh tests/deploy/secure.sh
