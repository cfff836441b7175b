# The linters and type checkers, the structure of the code, and docs that agree with the code. Some read the release build.
LINT_RUN := $(addprefix tests/lint/,circles.py docs.sh generated.py invariants.sh links.py manual.py messages.py problems.py readmes.sh \
              removal.sh site.sh tidy.sh new_files.py test_new_files.py) tests/support/mutants/table.py
lint: ## run the linters and the type checkers
	@deploy/deps.sh lint && $(BUILD) MODE=release all
	@tests/run.py --name $@ -t 3000 -o build/lint-output $(LINT_RUN) $(call after,MODE=release check-purity check-headers)

check-purity: $(PURE_ARCHIVES)
	@tests/lint/purity.sh '$(filter-out $(PURE),$(FOLDERS))' $(PURE_ARCHIVES)
check-headers: $(GEN_H) build/inc/.done
	@tests/lint/headers.sh "$(CC)" "$(BASE) $(WARN)"

docs: all ## generate the reference pages and the man page again
	tests/lint/generated.py --write

# Static analysis of everything takes an hour of CPU time, so a clean file leaves a stamp and is analyzed again only when it or one of
# its headers changes.
ANALYZED := $(SOURCES:%.c=build/analyzed/%.clean)
build/analyzed/%.clean: %.c .clang-tidy tests/lint/analyze.sh | $(GEN_H) $(GEN)/gen/version_text.h $(GEN)/gen/web_files.h
	@mkdir -p $(@D)
	$(Q)tests/lint/analyze.sh $< $@
	@touch $@
analyze: $(ANALYZED) ## search with the static analyzers of GCC, clang and cppcheck (after make lint)
ifneq ($(filter analyze,$(MAKECMDGOALS)),)
-include $(wildcard $(ANALYZED:=.d))
endif
.PHONY: lint check-purity check-headers docs analyze
