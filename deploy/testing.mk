# The packages for application tests (deploy/testing/README.md), and a whole release.
BINARIES ?= build/static-amd64/skiff build/static-arm64/skiff
PACKAGE_KINDS := wheel npm jar go-module

packages: $(PACKAGE_KINDS) ## a broker for tests in Python, Node, Java and Go, in build/dist (BINARIES=FILE... packs these)
$(PACKAGE_KINDS): $(BINARIES)
	$(Q)$(PACKAGE_ENV) deploy/testing/pack.sh $@ build/dist $^
.PHONY: packages $(PACKAGE_KINDS)
