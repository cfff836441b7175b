check-examples: all ## run the examples for JUnit, pytest, Go and Jest; downloads their libraries
	tests/run.py -t 1200 tests/examples/examples.sh
NIGHTLY += check-examples
.PHONY: check-examples
