#!/bin/bash
# Builds the Debian guest: DIR/root.img, DIR/vmlinuz and DIR/initrd.img. It needs root.
# Usage: image.sh DIR PROGRAM...   (the programs are copied to /usr/local/bin)
set -euo pipefail
dir=$1
shift
root=$(mktemp -d)
trap 'rm -rf --one-file-system "$root"' EXIT
chmod 755 "$root"

packages=(
	systemd-sysv dbus udev kmod linux-image-cloud-amd64 adduser procps iproute2 ca-certificates openssl curl jq dnsmasq-base busybox-static
	docker.io docker-cli apparmor iptables containernetworking-plugins etcd-server
)
# The mounts of debootstrap end with their namespace.
unshare --mount debootstrap --variant=minbase --include="$(IFS=,; echo "${packages[*]}")" trixie "$root" >"$dir/debootstrap.log"
rm -rf "$root"/var/cache/apt/archives/*.deb "$root"/var/lib/apt/lists/*_*
install "$@" "$root/usr/local/bin"
mkdir -p "$root"/{in,usr/local/lib/docker/cli-plugins}
ln -s /usr/local/bin/docker-compose "$root/usr/local/lib/docker/cli-plugins/"

echo 'quiet 1; Dpkg::Use-Pty false;' >"$root/etc/apt/apt.conf.d/quiet"
echo guest >"$root/etc/hostname"
echo "127.0.0.1 localhost guest" >"$root/etc/hosts"
echo "nameserver 127.0.0.1" >"$root/etc/resolv.conf"
printf '/dev/vda / ext4 defaults 0 0\n/dev/vdb /in ext4 ro 0 0\n' >"$root/etc/fstab"
cat >"$root/etc/systemd/system/scenario.service" <<'END'
[Unit]
RequiresMountsFor=/in
[Service]
ExecStart=/in/run
Environment=HOME=/root
StandardOutput=tty
TTYPath=/dev/ttyS0
[Install]
WantedBy=multi-user.target
END
chroot "$root" systemctl -q enable scenario
chroot "$root" systemctl -q disable docker docker.socket containerd etcd apt-daily.timer apt-daily-upgrade.timer
chroot "$root" systemctl -q mask serial-getty@ttyS0

cp "$root"/boot/vmlinuz-* "$dir/vmlinuz"
cp "$root"/boot/initrd.img-* "$dir/initrd.img"
mkfs.ext4 -q -F -d "$root" "$dir/root.tmp" 24G
mv "$dir/root.tmp" "$dir/root.img"
