# shellcheck shell=bash disable=SC2154
# Sourced after lib.sh. Debian's KDC is unpacked and not installed, because its package would start a service.
kdc_dir=$root/build/kerberos

unpack_kdc() (
  mkdir -p "$kdc_dir" && cd "$kdc_dir" && exec 9>lock && flock 9 || exit
  [[ ! -e unpacked ]] || exit 0
  mapfile -t missing < <(apt-get install -s --no-install-recommends krb5-kdc krb5-admin-server libsasl2-modules-gssapi-mit | awk '$1 == "Inst" { print $2 }')
  apt-get download krb5-kdc krb5-admin-server krb5-user libsasl2-modules-gssapi-mit "${missing[@]}" || exit
  for package in *.deb; do dpkg -x "$package" . || exit; done
  touch unpacked
)

# For kdc.py.
use_kdc() {
  unpack_kdc >/dev/null 2>&1 || skip_all "apt-get cannot download MIT's KDC"
  KDC_LIBRARIES=$(echo "$kdc_dir"/usr/lib/*-linux-gnu)
  export KDC_LIBRARIES PATH=$PATH:$kdc_dir/usr/bin:$kdc_dir/usr/sbin SASL_PATH=$KDC_LIBRARIES/sasl2
}
