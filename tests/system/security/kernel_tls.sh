#!/usr/bin/env bash
# TLS that the kernel encrypts. Where the running kernel cannot, the test runs on Debian's own in QEMU, which emulates a machine without a
# network and shows it this file system read-only.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
if [[ -e /proc/net/tls_stat ]]; then
  TEST_WORK=$work python3 "$root/tests/system/security/tls.py" kernel
  exit
fi
[[ $(uname -m) == x86_64 ]] || skip_all "this kernel has no TLS (modprobe tls)"
for tool in qemu-system-x86_64 cpio apt-get; do command -v "$tool" >/dev/null || skip_all "this kernel has no TLS, and $tool is not installed"; done
guest=$root/build/guest

unpack_guest() {
  local kernel
  kernel=$(apt-cache depends linux-image-amd64 | awk '$1 == "Depends:" { print $2; exit }')
  mkdir -p "$work/packages" && cd "$work/packages" && apt-get download "$kernel" busybox-static || return
  for deb in *.deb; do dpkg-deb -x "$deb" . || return; done
  mkdir -p "$guest.new/root/bin" "$guest.new/root/lib/modules" || return
  cp "$(find . -name 'vmlinuz-*')" "$guest.new/vmlinuz" && cp "$(find . -path '*bin/busybox' -type f)" "$guest.new/root/bin" || return
  cd "$(find . -path '*lib/modules' -type d)" || return
  find . -name '*.ko*' | grep -E '/kernel/(crypto|drivers/virtio|fs/(9p|netfs|fscache)|net/(9p|tls))/' | cpio -pd "$guest.new/root/lib/modules" &&
    mv "$guest.new" "$guest"
}

[[ -d $guest ]] || (unpack_guest) >"$work/unpack.log" 2>&1 || skip_all "this kernel has no TLS, and Debian's cannot be had: $(tail -n 1 "$work/unpack.log")"
cp -r "$guest/root" "$work/root"
cat >"$work/root/init" <<END
#!/bin/busybox sh
/bin/busybox mkdir -p /proc /host /sbin && /bin/busybox mount -t proc proc /proc && /bin/busybox --install -s /bin
ln -s /bin/busybox /sbin/modprobe && depmod && modprobe -a virtio_pci 9pnet_virtio 9p tls gcm ctr ghash-generic chacha20poly1305
mount -t 9p -o trans=virtio,ro,cache=loose,msize=512000 host /host
mount -t proc proc /host/proc && mount -t devtmpfs dev /host/dev && mount -t tmpfs work /host$work
ip link set lo up
chroot /host /usr/bin/env PATH='$PATH' PYTHONPATH=$PYTHONPATH TEST_WORK=$work SKIFF_SERVER=$skiff \
  $(python3 -c 'import sys; print(sys.executable)') -B $root/tests/system/security/tls.py kernel
echo "# status \$?"
poweroff -f
END
chmod +x "$work/root/init"
(cd "$work/root" && find . | cpio --quiet -o -H newc) >"$work/initrd"
timeout 1500 qemu-system-x86_64 -accel tcg -cpu max -m 1024 -nic none -display none -no-reboot -serial "file:$work/console" \
  -kernel "$guest/vmlinuz" -initrd "$work/initrd" -append 'console=ttyS0 quiet panic=-1 mitigations=off cryptomgr.notests' \
  -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap
tr -d '\r' <"$work/console"
check "the test in the guest has ended well" grep -q '^# status 0' "$work/console"
