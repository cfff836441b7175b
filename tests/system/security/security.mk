# TLS, SASL and ACLs with real processes.
SECURITY_TESTS := $(addprefix tests/security/,tls.sh sasl.sh issuers.sh acls.sh rights.sh passwords.sh ports.sh transition.sh)
CHECK_RUN_ASAN += $(filter-out %/transition.sh,$(SECURITY_TESTS))
CHECK_RUN += tests/security/transition.sh tests/security/pools.sh
CHECK_RUN += 'tests/security/costs.sh Metadata OffsetFetch InitProducerId ShareFetch RenewDelegationToken DeleteTopics'
DEPLOY_RUN += 'tests/security/costs.sh --all'
COMPAT_RUN += tests/security/keycloak.sh
ANALYSIS_RUN_ASAN += 'SANITIZED=1 tests/security/transition.sh'
check-security: all $(B)/failover-client ## TLS, SASL, ACLs and the audit log on real nodes
	tests/run.py $(SECURITY_TESTS)

check-kernel-tls: all ## TLS that the kernel encrypts; in QEMU if this kernel cannot
	tests/run.py -t 1800 tests/security/kernel_tls.sh
DEPLOY_RUN += tests/security/kernel_tls.sh
.PHONY: check-security check-kernel-tls
