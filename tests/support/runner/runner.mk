CHECK_RUN += tests/runner/test_runner.sh 'tests/folder.sh --verify'
