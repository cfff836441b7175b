# Planted bugs (common/mutant.h). table.txt says where each is hunted.
# Builds with the mutants and all invariants, at -O1 and without sanitizers.
MAKE_MUTANTS = $(BUILD) MODE=mutants CFLAGS='-DSKIFF_MUTANTS -g1'
HUNT = tests/support/mutants/hunt.py$(if $(MUTANT), --mutant $(MUTANT))
mutants-build:
	@$(MAKE_MUTANTS) --silent sim $(GATE_NODE_TESTS) $$($(HUNT) --list targets)
ON_MUTANTS = $(call after,mutants-build)
LONG_mutants = $(ON_MUTANTS) $(patsubst %,'$(HUNT) %',$(shell $(HUNT) --list hunters))

# The scripts among the hunters take the tests' own programs, such as probe, from the release build.
mutants: ## hunt each planted bug (MUTANT=NAME: only that one)
# mutants-hints also writes the seed or test that caught each into table.txt.
mutants mutants-hints:
	@deploy/deps.sh tests
	@targets=$$($(HUNT) --list targets) && $(MAKE_MUTANTS) $$targets && \
	  if [[ $$targets == */skiff* ]]; then $(MAKE) --no-print-directory MODE=release all; fi
	@programs=(); for hunter in $$($(HUNT) --list hunters); do programs+=("$(HUNT)$(if $(filter %-hints,$@), --renew) $$hunter"); done; \
	  tests/run.py --name mutants -t 7200 -o build/mutants-output $(if $(MUTANT),,tests/support/mutants/table.py) "$${programs[@]}"
.PHONY: mutants-build mutants mutants-hints
