# Docs that agree with the code.
CHECK_RUN += tests/tidy/docs.sh tests/tidy/invariants.sh
docs: all ## make the tables in docs/ from the code again
	tests/tidy/docs.sh $(B)/skiff --write
.PHONY: docs

# Records are removed in one place only.
CHECK_RUN += tests/tidy/removal.sh

# Linters for the files that af3dc46a did not have (docs/STYLE.md).
CHECK_RUN += tests/tidy/new_files.py
LINT_RUN += tests/tidy/test_new_files.py
lint-new: $(GEN_H) $(GEN)/gen/version_text.h ## the linters of make check, on new files, committed or not
	@tests/run.py tests/tidy/new_files.py
.PHONY: lint-new
