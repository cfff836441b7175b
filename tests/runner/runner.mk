CHECK_RUN += tests/runner/test_runner.sh
