check-examples: all ## run the examples for JUnit, pytest, Go and Jest; downloads their libraries
	tests/run.py -t 1200 tests/examples/examples.sh
DEPLOY_RUN += tests/examples/examples.sh
.PHONY: check-examples
