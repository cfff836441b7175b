# The schema registry on real nodes: docs/REGISTRY.md.
REGISTRY_TESTS := $(addprefix tests/registry/,three_nodes.sh one_node.sh logins.sh)
CHECK_RUN_ASAN += $(REGISTRY_TESTS)
COMPAT_RUN += tests/registry/confluent.sh
check-registry: all ## the schema registry on real nodes: kills, HTTP, logins
	tests/run.py $(REGISTRY_TESTS)
.PHONY: check-registry
