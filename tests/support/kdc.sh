# shellcheck shell=bash disable=SC2154
# Sourced with `root` set. Debian's KDC is unpacked and not installed, because its package would start a service.
kdc_dir=$root/build/kerberos

unpack_kdc() (
  mkdir -p "$kdc_dir" && cd "$kdc_dir" && exec 9>lock && flock 9 || exit
  [[ ! -e unpacked ]] || exit 0
  mapfile -t missing < <(apt-get install -s --no-install-recommends krb5-kdc krb5-admin-server libsasl2-modules-gssapi-mit | awk '$1 == "Inst" { print $2 }')
  apt-get download krb5-kdc krb5-admin-server krb5-user libsasl2-modules-gssapi-mit "${missing[@]}" || exit
  for package in *.deb; do dpkg -x "$package" . || exit; done
  touch unpacked
)
