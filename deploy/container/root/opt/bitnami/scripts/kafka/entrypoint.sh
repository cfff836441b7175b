#!/bin/bash
# Commands for Bitnami's image call this, or setup.sh, before run.sh. Here run.sh does all the work.
exec "$@"
