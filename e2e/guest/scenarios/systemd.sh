# The Debian package, an upgrade from the previous release, and the tarball.
config=/etc/dms/dms.yaml

diagnose() { journalctl -n 40 -u 'dms*'; }
property() { systemctl show -P "$2" "$1"; }

# first_node DIRECTORY VERSION follows the manual with the Debian package in the directory.
first_node() {
	(cd "$1" && block $pages/install.md "rehearsed: first node" | follow "$2")
	first_calls
}

first_calls() {
	has "the first message" follow < <(block $pages/install.md "rehearsed: first calls")
	start_load /var/lib/dms/keys/firstkey http://127.0.0.1:8080
}

reload_restart_kill() {
	step reload
	local pid
	pid=$(property dms MainPID)
	echo "log: {level: debug}" >>$config
	systemctl reload dms
	await has reloaded journalctl _PID="$pid"
	sed -i 's/level: debug/level: loud/' $config
	fails systemctl reload dms
	sed -i '/level: loud/d' $config
	test "$(property dms MainPID)" = "$pid"
	step restart
	systemctl stop dms
	test "$(property dms Result)" = success
	systemctl start dms
	serving
	step "kill -9"
	kill -9 "$(property dms MainPID)"
	serving
}

sandbox() {
	step "name resolution, webhook, OIDC and support bundle in the sandbox"
	start_services
	cp $config plain.yaml
	cat >>$config <<END
targets: {allow: [10.0.0.1]}
identity_providers: [{id: company, issuer: "https://services.test/oidc", audience: [dms]}]
END
	systemctl restart dms
	await has orders env DMS_ENDPOINT=http://127.0.0.1:8080 DMS_PROJECT_ID=8f14e45fceea167a5a36dedd4bea2543 DMS_TOKEN_FILE=/services/token dms queue list
	echo "whsec_$(openssl rand -base64 32)" >hook.secret
	dms group create orders hook --target-url https://services.test/webhook --secret-file hook.secret
	dms message send orders "for the webhook"
	await grep "for the webhook" /services/webhook
	dms support-bundle --config $config --out bundle.tar.gz
	has '"msg":"ready"' tar -xOf bundle.tar.gz --wildcards '*log.txt'
	cp plain.yaml $config
}

backups() {
	step "the backup unit"
	install -d -o dms /backups
	(cd /in && block $pages/scheduled-backups.md "from a checkout" | follow)
	has first dms restore --list --from /backups/dms-*
	has dms-backup.timer systemctl list-timers
	step "the follower unit: wrong flags, a directory, S3"
	echo "BACKUP_FLAGS=--wrong" >/etc/dms/follow.env
	systemctl start dms-follow
	await sh -c 'test "$(systemctl show -P NRestarts dms-follow)" -gt 0' # a crash has the same exit status
	has "unknown flag" journalctl -u dms-follow
	systemctl stop dms-follow
	block $pages/scheduled-backups.md "tested: follow.env" | sed 's|https://dms.example.com|http://127.0.0.1:8080|' >/etc/dms/follow.env
	systemctl enable --now dms-follow
	await dms restore --verify --from /backups/current
	sed -i 's|/backups/current|s3://backups/current|' /etc/dms/follow.env
	printf '%s\n' "${s3[@]}" >>/etc/dms/follow.env
	systemctl restart dms-follow
	await env "${s3[@]}" dms restore --verify --from s3://backups/current
	systemctl stop dms-follow
	test "$(property dms-follow Result)" = success
}

wrong_configurations() {
	systemctl stop dms
	cp $config right.yaml
	while IFS='|' read -r edit reason; do
		step "a wrong configuration: $reason"
		sed "$edit" right.yaml >$config
		fails systemctl start dms
		test "$(property dms ActiveState)" = failed # a unit that will restart is "activating"
		has "$reason" systemctl status -l dms
	done <<'END'
$a queus: {}|queus
s,/var/lib/dms/keys$,/var/lib/dms/none,|keys_folder
s,/var/lib/dms/data,/srv/dms,|read-only file system
$a api: {listen: "127.0.0.1:80"}|permission denied
END
	cp right.yaml $config
	systemctl start dms
}

uninstall() {
	systemctl -q disable dms-backup.timer 2>/dev/null || true
	apt-get -qq purge dms
	test -d /var/lib/dms/data -a -f /var/lib/dms/keys/firstkey
	userdel dms
	rm -rf /var/lib/dms /etc/dms /backups /root/.config/dms
}

boot_1() {
	step "the Debian package"
	first_node /in/new "$version"
	reload_restart_kill
	sandbox
	backups
	wrong_configurations
	restart_guest
}

boot_2() {
	serving
	step "removal and a new installation"
	apt-get -qq remove dms
	fails pgrep -x dms
	apt-get -qq install /in/new/*.deb
	systemctl enable --now dms
	nothing_lost
	uninstall

	step "an upgrade from $previous"
	first_node /in/old "$previous"
	apt-get -qq install /in/new/*.deb
	has "$previous" dms cluster
	dms check --config $config
	systemctl restart dms
	has "$version" dms cluster
	nothing_lost
	uninstall

	step "the tarball"
	hash -r
	{
		sed -n '/^### From the tarball/,/^## /s/^[0-9]\. `\(.*\)`$/\1/p' $pages/install.md
		block $pages/install.md "rehearsed: first node" | grep -v ^apt-get
	} | (cd /in/new && follow)
	first_calls
	reload_restart_kill
	restart_guest
}

boot_3() { nothing_lost; }
