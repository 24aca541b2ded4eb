# The container for development, "dms serve" in a container, and the Compose cluster.
export DMS=dms:$version COMPOSE_PROGRESS=quiet
dev=(dev --listen 0.0.0.0:8080 --allow-remote --any-credentials)

diagnose() {
	docker ps -a
	for id in $(docker ps -aq); do docker logs -n 15 "$id"; done
}
healthy() { test "$(docker inspect -f '{{.State.Health.Status}}' "$1")" = healthy; }

# stops_cleanly fails if Docker has to kill the container.
stops_cleanly() {
	docker stop "$1"
	test "$(docker inspect -f '{{.State.ExitCode}}' "$1")" = 0
}

aws() { curl -fsS "$1" -d "$2"; }

# sign_in does what a browser does. It follows redirects, so one to an unreachable address fails.
sign_in() {
	local browser=(curl -fsSL -b cookies -c cookies) request
	request=$("${browser[@]}" -o /dev/null -w '%{url_effective}' "$1/console/login")
	"${browser[@]}" -o /dev/null "$1/idp/login" -d "request=${request##*=}&username=demo&password=demo"
	has '"demo"' "${browser[@]}" "$1/console/session"
}

development() {
	step "the README's docker run"
	block /in/README.md "### In a container" | sed 's/docker run/& -d --name readme/' | follow
	await healthy readme
	has http://localhost:9324/ aws localhost:9324 "Action=CreateQueue&QueueName=orders"
	has arn:aws:sns aws localhost:9324 "Action=CreateTopic&Name=events&Version=2010-03-31"
	sign_in http://localhost:9324
	stops_cleanly readme

	step "another user, a named volume and a random port"
	local action port
	for action in "CreateQueue&QueueName=orders" "GetQueueUrl&QueueName=orders"; do
		docker run -d --name user --user 1234:1234 -v named:/var/lib/dms -p 127.0.0.1::8080 "$DMS" "${dev[@]}"
		await healthy user
		port=$(docker port user 8080 | cut -d: -f2)
		has "http://localhost:$port/" aws "localhost:$port" "Action=$action"
		sign_in "http://localhost:$port"
		docker rm -f user
	done

	step "a bind mount that DMS cannot write"
	mkdir bound
	has "chown -R 10001" docker run --rm -v "$PWD/bound:/var/lib/dms" "$DMS" "${dev[@]}"
	chown -R 10001 bound
	docker run -d --name bound -v "$PWD/bound:/var/lib/dms" "$DMS" "${dev[@]}"
	await healthy bound
	docker rm -f bound

	step "the README's Compose service beside an application"
	tar -C /usr -c bin/busybox | docker import - busybox
	mkdir application
	block /in/README.md "With Compose" >application/compose.yaml
	cat >application/compose.override.yaml <<'END'
services:
  application:
    image: busybox
    command: /bin/busybox wget -qO- --post-data "Action=CreateQueue&QueueName=orders" http://dms:8080
    depends_on: {dms: {condition: service_healthy}}
END
	has http://dms:8080/ docker compose --project-directory application run --rm -T application
	docker compose --project-directory application down
}

one_node() {
	step "docker stop on dms serve"
	printf 'data_folder: /var/lib/dms/data\nkeys_folder: /var/lib/dms/keys\nadmin: {listen: "127.0.0.1:9191"}\n' >dms.yaml
	docker run --rm -v node:/var/lib/dms "$DMS" keys init --dir keys
	docker run -d --name node --read-only -v node:/var/lib/dms -v "$PWD/dms.yaml:/etc/dms/dms.yaml:ro" "$DMS"
	await healthy node
	stops_cleanly node
}

boot_1() {
	systemctl -q enable --now docker
	tar -xf /in/new/dms_*_linux_amd64.tar.gz -C /usr/local --no-overwrite-dir ./bin/dms
	step "the header of compose.yaml"
	cp -r /in/deploy/package/container /in/new/*.image.tar .
	mv ./*.image.tar container
	(cd container && sed -n 's/^#   //p' compose.yaml | follow)
	cd container
	start_load firstkey http://127.0.0.1:808{1,2,3}
	step "a stopped node"
	stops_cleanly dms-dms-2-1
	serving
	docker compose up --wait
	step "recreated containers"
	docker compose down
	docker compose up --wait
	serving
	restart_guest
}

boot_2() {
	for node in 1 2 3; do await healthy dms-dms-$node-1; done
	await has "can lose 1" dms cluster
	nothing_lost
	docker compose --project-directory container down
	development
	one_node
}
