#!/bin/bash
# Runs every command of three manual pages: one machine grows to three nodes and, under load, to five.
# A backup is taken under load, the cluster is destroyed, and three new nodes restore it. Both
# times what is there is compared with what was acknowledged. The machines are views of this
# one's system, whose changes are thrown away in the end.
# Usage, as root in mount and pid namespaces of its own: rehearsal.sh OPERATIONS_DIR dms.deb FOLDER S3_URL
set -euo pipefail
pages=$1 deb=$2 work=$3 s3=$4

mount --make-rprivate /
mount -t tmpfs -o size=3g tmpfs "$work"
manual=$work/manual.md
cat "$pages"/{install,cluster,backup-and-restore}.md >"$manual"

# machine makes the nth one. Devices are its own, so that nothing can harm those of this one.
machine() {
	local m=$work/n$1
	mkdir -p "$m"/{changes,work,root}
	mount -t overlay -o "lowerdir=/,upperdir=$m/changes,workdir=$m/work" overlay "$m/root"
	mount -t proc proc "$m/root/proc"
	mount -t tmpfs tmpfs "$m/root/dev"
	mknod -m 666 "$m/root/dev/null" c 1 3
	mknod -m 666 "$m/root/dev/urandom" c 1 9
	ln -s /proc/self/fd "$m/root/dev/fd"
	mount -t tmpfs tmpfs "$m/root/tmp"
	mount -t tmpfs tmpfs "$m/root/run"
	mkdir -p "$m/root/root" "$m/root/srv"
	cp "$deb" "$m/root/tmp/dms.deb"
	# What systemd does with the unit, without systemd.
	cat >"$m/root/usr/bin/systemctl" <<'END'
#!/bin/sh
case "$*" in
*stop* | *restart*)
	kill "$(cat /run/dms.pid)"
	while kill -0 "$(cat /run/dms.pid)" 2>/dev/null; do sleep 0.1; done
	;;
esac
case "$*" in
*start* | *--now*)
	command=$(sed -n 's/^ExecStart=//p' /usr/lib/systemd/system/dms.service)
	setsid setpriv --reuid dms --regid dms --init-groups $command >>/run/dms.log 2>&1 </dev/null &
	echo $! >/run/dms.pid
	case "$*" in *--no-block*) exit ;; esac
	until curl -fs "127.0.0.$(hostname | tr -d n):9090/readyz" >/dev/null; do
		kill -0 "$(cat /run/dms.pid)" || { cat /run/dms.log >&2; exit 1; }
		sleep 0.1
	done
	;;
esac
END
	chmod 755 "$m/root/usr/bin/systemctl"
}

# on runs standard input as commands on the nth machine, which has an address for its own. NODE and
# ADDRESS are those of the machine with the second number, or its own.
on() {
	sed "s/10\.0\.0\./127.0.0./g; s/0\.0\.0\.0:/127.0.0.$1:/g; s|apt-get install -y \./dms_VERSION_amd64.deb|dpkg -i /tmp/dms.deb|" |
		timeout 600 unshare --uts sh -c "hostname n$1; exec chroot $work/n$1/root env -i HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin \
			SSL_CERT_FILE=/var/lib/dms/tls/api.crt NODE=dms-${2:-$1} ADDRESS=127.0.0.${2:-$1} \
			AWS_ENDPOINT_URL=$s3 AWS_REGION=eu-west-0 AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY=secret sh -eu"
}

# manual prints the commands of a part of the manual, and notes that they were run.
manual() {
	echo "$1" >>"$work/rehearsed"
	awk -v mark="<!-- rehearsed: $1 -->" '$0 == mark {found = 1; next} found && /^```sh/ {on = 1; next} on && /^```/ {exit} on {print}' "$manual" | grep .
}

say() { echo "rehearsal, ${SECONDS} s: $*"; }
trap '(($? == 0)) || tail -n 30 "$work"/n?/root/run/dms.log >&2' EXIT

whole() { manual "wait for three copies" | on 1; }

queues=$(echo orders queue{1..9})

# load sends numbered messages from the first machine to all queues, until it is told to rest.
load() {
	touch "$work/n1/root/srv/load"
	on 1 <<END &
i=0
while [ -e /srv/load ]; do
	for queue in $queues; do
		i=\$((i + 1))
		if dms message send \$queue "order $1 \$i" >/dev/null 2>&1; then echo "order $1 \$i" >>/srv/sent; fi
		sleep 0.05
	done
done
END
	sending=$!
}
# sent waits until so many more messages are acknowledged.
sent() {
	local want=$(($(wc -l <"$work/n1/root/srv/sent") + $1)) end=$((SECONDS + 120))
	until (($(wc -l <"$work/n1/root/srv/sent") >= want)); do
		((SECONDS < end))
		sleep 0.1
	done
}
rest() {
	rm "$work/n1/root/srv/load"
	wait $sending
}

# compare consumes what a group has, and fails if a message does not come that is in the file. A poll
# may be empty while its queue moves to another node.
compare() {
	: >"$work/got"
	local lost=1 end=$((SECONDS + 120))
	while ((lost > 0 && SECONDS < end)); do
		for queue in $queues; do
			while echo "dms message consume $queue $1 --ack --wait 1s -o json" | on 1 | grep -o '"order [a-z]* [0-9]*"' | tr -d '"' >>"$work/got"; do :; done
		done
		lost=$(comm -13 <(sort -u "$work/got") <(sort -u "$2") | wc -l)
	done
	say "$(wc -l <"$2") messages were acknowledged, $lost of them are lost, $(sort "$work/got" | uniq -d | wc -l) came twice"
	((lost == 0))
}

say "one machine"
machine 1
manual "first node" | on 1
manual "first calls" | on 1 | tee /dev/stderr | grep -q "the first message"
echo "for queue in $queues; do
	[ \$queue = orders ] || dms queue create \$queue
	dms group create \$queue grown
	dms group create \$queue restored
done >/dev/null
touch /srv/sent" | on 1
load one
sent 50
rest

say "three nodes"
echo 'install -d -o dms -g dms -m 700 /var/lib/dms/tls
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj /CN=dms \
	-addext "subjectAltName=DNS:localhost,IP:127.0.0.1,IP:127.0.0.2,IP:127.0.0.3,IP:127.0.0.4,IP:127.0.0.5" \
	-keyout /var/lib/dms/tls/api.key -out /var/lib/dms/tls/api.crt 2>/dev/null
chown dms:dms /var/lib/dms/tls/*' | on 1
manual "pack the copies" | on 1
for i in 2 3; do
	machine $i
	echo "dpkg -i /tmp/dms.deb" | on $i
	mv "$work/n1/root/root/dms-$i.tar" "$work/n$i/root/root/"
done
for i in 1 2 3; do
	manual "unpack a copy" | on $i
	manual "each of three nodes" | on $i
done
whole

load five
for new in 4 5; do
	say "$new nodes"
	machine $new
	echo "dpkg -i /tmp/dms.deb; mkdir -p /var/lib/dms" | on $new
	cp -r "$work"/n1/root/var/lib/dms/{keys,tls} "$work/n$new/root/var/lib/dms/"
	sed "s/listen: 127.0.0.1:/listen: 127.0.0.$new:/" "$work/n1/root/etc/dms/dms.yaml" >"$work/n$new/root/etc/dms/dms.yaml"
	manual "a new node" | on $new
	for ((i = 1; i < new; i++)); do
		whole
		manual "tell the others" | on $i $new
	done
done
whole | grep "5 of 5"
echo 'until find /var/lib/dms/data -name "q_*" 2>/dev/null | grep -q .; do sleep 0.5; done' | on 5 # queues have moved to it

say "a backup under load"
sent 50
cp "$work/n1/root/srv/sent" "$work/before-backup"
manual "back up" | on 1
rest
compare grown "$work/n1/root/srv/sent"

say "the cluster is destroyed"
for i in 1 2 3 4 5; do
	echo "systemctl stop dms; rm -rf /var/lib/dms/data" | on $i &
done
wait

say "and restored on three nodes"
for i in 1 2 3; do manual "each of three nodes" | on $i; done
whole
manual "restore" | on 1
whole
compare restored "$work/before-backup"

blocks=$(grep -c '^```sh' "$manual")
ran=$(sort -u "$work/rehearsed" | wc -l)
say "$ran of the manual's $blocks blocks of commands were run"
((ran == blocks))
