# What tutorials have their readers type: tests/compat/tutorial/README.md.
CHECK_RUN += tests/compat/tutorial/fast.sh
check-tutorials: all ## run the transcripts of tutorials, also those with Kafka's own programs
	tests/compat/tutorial/run.py
COMPAT_RUN += 'tests/compat/tutorial/run.py --with-java'
.PHONY: check-tutorials
