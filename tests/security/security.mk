# TLS, SASL and ACLs with real processes.
SECURITY_TESTS := $(addprefix tests/security/,tls.sh sasl.sh acls.sh rights.sh transition.sh)
CHECK_RUN_ASAN += $(SECURITY_TESTS)
check-security: all $(B)/failover-client ## TLS, SASL, ACLs and the audit log on real nodes
	tests/run.py $(SECURITY_TESTS)

check-kernel-tls: all ## TLS that the kernel encrypts; in QEMU if this kernel cannot
	tests/run.py -t 1800 tests/security/kernel_tls.sh
DEPLOY_RUN += tests/security/kernel_tls.sh

# Planted bugs (common/mutant.h), each with the test that must notice it.
SECURITY_MUTANTS := sasl:jwt_takes_unsigned sasl:jwt_takes_any_issuer sasl:sasl_grants_other_identity sasl:scram_takes_any_nonce \
    sasl:renewal_changes_user sasl:session_never_ends sasl:gate_lets_strangers_in acls:acl_allow_beats_deny acls:session_outlives_right \
    acls:anybody_follows rights:produce_needs_no_right rights:metadata_shows_denied
$(B)/skiff-with-mutants: $(B)/broker/main.o $(B)/tests/security/mutant_switch.o $(ARCHIVES)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $(filter %.o,$^) $(call GROUP,$(ARCHIVES)) $(LIBS)
check-mutants-security: all ## planted bugs in logins and rights: each must be found
	$(MAKE) MODE=mutants CFLAGS=-DSKIFF_MUTANTS build/mutants/skiff-with-mutants
	export SKIFF_SERVER=$(CURDIR)/build/mutants/skiff-with-mutants; for t in sasl acls rights; do tests/security/$$t.sh >/dev/null || exit 1; done; \
	for m in $(SECURITY_MUTANTS); do \
	  if MUTANT=$${m#*:} tests/security/$${m%:*}.sh >/dev/null 2>&1; then echo "not ok - mutant $${m#*:} lives"; exit 1; fi; \
	  echo "ok - mutant $${m#*:} dies"; done
check-mutants: check-mutants-security
.PHONY: check-security check-kernel-tls check-mutants-security
