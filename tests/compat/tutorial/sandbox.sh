#!/usr/bin/env bash
# The shell of one transcript, as the first process of new namespaces.   sandbox.sh CHECKOUT FOLDER: the folder becomes /tmp.
set -e
export SOURCE=$1 HOME=/tmp/home LC_ALL=C.UTF-8 PATH=$PATH:/usr/sbin:/sbin
unset SKIFF_PROFILE XDG_CONFIG_HOME XDG_STATE_HOME XDG_DATA_HOME XDG_RUNTIME_DIR TMPDIR MAKEFLAGS MFLAGS http_proxy HTTP_PROXY
ip link set lo up
if [[ $SOURCE == /tmp/* ]]; then
  mkdir -p "$2/${SOURCE#/tmp/}"
  mount --bind "$SOURCE" "$2/${SOURCE#/tmp/}"
fi
mount --rbind "$2" /tmp
mkdir "$HOME"
mkdir /tmp/kafka
cp -a "$SOURCE/build/kafka/bin" "$SOURCE/deploy/package/config" /tmp/kafka # build/kafka/config may have been edited
cd /tmp/kafka
exec bash --noprofile --norc
