# It needs root, to mount.
DEPLOY_RUN += tests/integration/file_systems.sh
