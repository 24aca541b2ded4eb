# Functions that all scenarios use.
pages=/in/deploy/docs/operations
version=$(basename /in/new/*.deb | cut -d_ -f2)
previous=$(basename /in/old/*.deb | cut -d_ -f2)
export DEBIAN_FRONTEND=noninteractive SYSTEMD_PAGER= SYSTEMD_COLORS=0 NO_COLOR=1

step() { echo "== $(cut -d. -f1 /proc/uptime) s: $*"; }

# block FILE TEXT prints the first code block after the first line that contains the text.
block() { awk -v text="$2" 'on && /^ *```/ {exit} on {print} found && /^ *```/ {on = 1} index($0, text) {found = 1}' "$1" | grep .; }

# follow runs its input as commands, and stops at the first that fails.
follow() { bash -euo pipefail -c "$(sed "s/VERSION/${1:-$version}/g")" </dev/null; }

# await COMMAND... repeats a command until it succeeds.
await() {
	local end=$((SECONDS + ${patience:-600}))
	until "$@" >/tmp/await 2>&1; do
		((SECONDS < end)) || { echo "timed out: $*"; cat /tmp/await; return 1; }
		sleep 2
	done
}

# has TEXT COMMAND... succeeds if the command prints the text, whatever its exit status.
has() {
	local out
	out=$("${@:2}" 2>&1) || true
	[[ $out == *"$1"* ]] || { echo "${*:2} did not print \"$1\": $out"; return 1; }
}

fails() { ! "$@"; }

restart_guest() {
	step reboot
	systemctl reboot
	exit 0
}

# The guest's own address is 10.0.0.1. The name services.test is known only to its DNS server.
start_network() {
	ip link add own type bridge
	ip address add 10.0.0.1/24 dev own
	ip link set own up
	ip route add default dev own
	dnsmasq --no-resolv --local=/#/ --bind-interfaces --listen-address=127.0.0.1 --host-record=services.test,10.0.0.1
}

# start_services serves S3, an identity provider and a webhook at https://services.test.
start_services() {
	mkdir /services
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=services -addext subjectAltName=DNS:services.test \
		-keyout /services/services.key -out /services/services.crt 2>/dev/null
	cp /services/services.crt /etc/ssl/certs/services.pem
	systemd-run -q /in/agent services /services
	await test -s /services/token
}
s3=(AWS_ENDPOINT_URL=https://services.test AWS_REGION=local-1 AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY=secret)

# start_load SECRET_FILE URL... starts a client that sends and consumes, also after a reboot.
start_load() {
	rm -rf /load
	install -D "$1" /load/secret
	echo "${*:2}" >/load/endpoints
	: >/load/sent
	printf '[Service]\nExecStart=/in/agent load /load %s\nStandardError=append:/load/log\n[Install]\nWantedBy=multi-user.target\n' "${*:2}" \
		>/etc/systemd/system/load.service
	systemctl -q enable --now load
	serving
}

# serving waits until ten more messages are accepted.
serving() { await sent_at_least $(($(wc -l </load/sent) + 10)); }
sent_at_least() { (($(wc -l </load/sent) >= $1)); }

# nothing_lost stops the client, and fails unless every accepted message is received.
nothing_lost() {
	serving
	systemctl -q disable --now load
	/in/agent drain /load $(</load/endpoints)
}
