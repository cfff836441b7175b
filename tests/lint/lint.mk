# Static analysis of everything takes 50 minutes of CPU time, so a clean file leaves a stamp and is analyzed again only when it or one of
# its headers changes. The stamps' folder is named after the tools: one that is added later sees all files.
LINT_TOOLS := clang-tidy cppcheck
LINT_DIR := build/lint/gcc$(subst $() ,,$(LINT_TOOLS:%=+%))
LINT_STAMPS := $(patsubst %.c,$(LINT_DIR)/%.clean,$(SOURCES))
$(LINT_DIR)/%.clean: %.c .clang-tidy tests/lint/analyze.sh | lint-tools $(GEN_H) $(GEN)/gen/version_text.h
	@mkdir -p $(@D)
	$(Q)tests/lint/analyze.sh $< $@ $(LINT_TOOLS)
	@touch $@
lint-tools:
	@missing=$$(for tool in $(LINT_TOOLS) ctags; do command -v $$tool >/dev/null || echo $$tool; done); \
	  [ -z "$$missing" ] || { echo "lint: cannot run without" $$missing "(deploy/deps.sh long)" >&2; exit 1; }
analyze: $(LINT_STAMPS)
lint: lint-tools check-headers check-purity ## static analysis: gcc -fanalyzer, clang-tidy, cppcheck; our own rules
	tests/lint/tidy.sh
	tests/lint/invariants.sh
	@$(MAKE) --no-print-directory --keep-going analyze
	@echo "lint: clean (tidy invariants gcc-analyzer $(LINT_TOOLS))"
ifneq ($(filter analyze,$(MAKECMDGOALS)),)
-include $(wildcard $(LINT_STAMPS:=.d))
endif
.PHONY: analyze lint lint-tools
