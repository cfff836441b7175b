DEPLOY_RUN += tests/install/gcc_11.sh
