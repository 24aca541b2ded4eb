# The Helm chart on a real API server and kubelet, with the "restricted" Pod Security level.
. /in/cluster.sh
patience=1200
repository=registry.example.com/dms
# The cluster has one host with two cores.
small=(--set "image.repository=$repository,requiredTopologyKey=,resources.requests.cpu=100m" --set-string "env[0].name=GOMAXPROCS,env[0].value=1")

diagnose() {
	kubectl get pods -o wide
	kubectl get events --sort-by .lastTimestamp | tail -n 20
	kubectl logs -l app.kubernetes.io/instance=dms --prefix
}

restricted_namespace() {
	kubectl create namespace "$1"
	kubectl label namespace "$1" pod-security.kubernetes.io/{enforce,warn}=restricted
	await kubectl -n "$1" get serviceaccount default
}

# release ARGUMENT... runs Helm, and fails on a warning of the API server. Helm also warns when it cancels one of its own watches.
release() { helm "$@" 2>&1 | sed '/watch ended with error/d' | tee helm.log && fails grep -i warning helm.log; }

upgrade() {
	release upgrade dms /in/new/*_chart.tgz --reset-then-reuse-values --timeout 30m "$@"
	kubectl logs deployment/dms-updater
}

rolled_out() {
	local status
	status=$(kubectl get statefulset dms -o 'jsonpath={.status.observedGeneration} {.status.updatedReplicas} {.status.availableReplicas}')
	[[ $status == "$(kubectl get statefulset dms -o 'jsonpath={.metadata.generation}') $1 $1" ]]
}

# settled NODES waits for a rollout, and for three replicas of all data.
settled() {
	await rolled_out "$1"
	await has "$1 of $1" dms cluster
	await has "can lose 1" dms cluster
	serving
}

pods_running() { (($(kubectl get pods -l app.kubernetes.io/name=dms --field-selector status.phase=Running -o name | wc -l) == $1)); }
pods_at_least() { (($(kubectl -n "$1" get pods -o name | wc -l) >= $2)); }

# The pods of this release are admitted, but no node matches them.
optional_parts() {
	step "installation and upgrade with all optional parts"
	restricted_namespace options
	cat >options.yaml <<'END'
nodeSelector: {pool: none}
tolerations: [{key: dedicated, operator: Exists}]
imagePullSecrets: [{name: registry}]
tlsSecret: api
storage: {className: fast}
nodes: {"0": {zone: a}, "1": {zone: b}, "2": {name: other, zone: c}}
<<: &extras
  env: [{name: TZ, value: UTC}]
  envFrom: [{secretRef: {name: extra}}]
  volumes: [{name: extra, secret: {secretName: extra, defaultMode: 0440}}]
  volumeMounts: [{name: extra, mountPath: /extra}]
  serviceAccountName: default
backup:
  <<: *extras
  to: s3://backups/nightly
  follow: {to: s3://backups/current}
END
	release -n options install upgraded /in/old/*_chart.tgz -f options.yaml
	# No node would run the hooks' jobs. Without them, only a client-side apply can change the update strategy.
	release -n options upgrade upgraded /in/new/*_chart.tgz -f options.yaml --no-hooks --server-side=false
	release -n options install fresh /in/new/*_chart.tgz -f options.yaml --no-hooks
	kubectl -n options create job now --from cronjob/fresh-backup
	await pods_at_least options 11 # two releases with three nodes, an updater and a follower each, and the job
	kubectl delete namespace options --wait=false
}

install_previous() {
	step "the manual's installation, of $previous"
	restricted_namespace shop
	add_volumes a b c d
	for image in /in/{old,new}/*.image.tar; do ctr -n k8s.io images import "$image" >/dev/null; done
	for tag in "$previous" "$version"; do ctr -n k8s.io images tag "docker.io/library/dms:$tag" "$repository:$tag"; done
	cp /in/old/*_chart.tgz .
	block $pages/kubernetes.md "## Install" | sed "s|^helm install.*|& ${small[*]}|" | follow "$previous"
	await rolled_out 3 # the previous chart's installation does not wait
	step "a first message through the manual's port-forward"
	kubectl port-forward service/dms 8080:80 >/dev/null &
	await follow_login
	dms queue create orders --sqs
	dms message send orders "the first message"
	has "the first message" dms message consume orders sqs --ack
	kill $!
	# A port-forward ends with its pod, so the other steps use the Service.
	local service
	service=$(kubectl get service dms -o 'jsonpath={.spec.clusterIP}')
	dms login --endpoint "http://$service" --access-key FIRSTKEY <keys/firstkey
	start_load keys/firstkey "http://$service"
}

follow_login() { block $pages/kubernetes.md "before you have an ingress" | tail -n 1 | follow; }

disruptions() {
	step "a deleted pod"
	kubectl delete pod dms-1
	settled 3
	step "a drain stops at the disruption budget"
	has "disruption budget" kubectl drain guest --pod-selector app.kubernetes.io/name=dms --timeout 60s
	await pods_running 2 # the evicted pod may still be stopping
	serving
	kubectl uncordon guest
	settled 3
	step "a rolling restart"
	kubectl rollout restart statefulset/dms
	settled 3
}

scale() {
	step "four nodes"
	upgrade --set replicas=4
	settled 4
	step "three nodes again"
	await dms node retire dms-3 # four nodes can overload the emulated host, which causes a 503
	await has "3 of 3" dms cluster
	upgrade --set replicas=3
	kubectl delete pvc data-dms-3
	settled 3
}

backups() {
	step "the backup job and the follower"
	start_services
	kubectl create secret generic dms-s3 "${s3[@]/#/--from-literal=}" --from-literal=AWS_CA_BUNDLE=/ca/services.crt
	kubectl create configmap ca --from-file /services/services.crt
	block $pages/kubernetes.md "## Backups" >backup.yaml
	printf '  volumes: [{name: ca, configMap: {name: ca}}]\n  volumeMounts: [{name: ca, mountPath: /ca}]\n' >>backup.yaml
	upgrade -f backup.yaml
	kubectl create job now --from cronjob/dms-backup
	kubectl wait job/now --for condition=complete --timeout 10m
	env "${s3[@]}" dms restore --verify --from s3://backups/nightly/now
	await env "${s3[@]}" dms restore --verify --from s3://backups/current
	kubectl scale deployment dms-follow --replicas 0
}

# A node without its peers stays in its startup, like one that recovers a large backlog.
slow_start() {
	step "a node that starts for two minutes is not killed"
	kubectl scale statefulset dms --replicas 1
	kubectl delete pod dms-0 dms-1 dms-2 --ignore-not-found --grace-period 1
	await kubectl wait pod/dms-0 --for 'jsonpath={.status.phase}=Running'
	fails kubectl wait pod/dms-0 --for condition=Ready --timeout 2m
	test "$(kubectl get pod dms-0 -o 'jsonpath={.status.containerStatuses[0].restartCount}')" = 0
	kubectl scale statefulset dms --replicas 3
	settled 3
}

boot_1() {
	tar -xf /in/new/dms_*_linux_amd64.tar.gz -C /usr/local --no-overwrite-dir ./bin/dms
	start_kubernetes
	optional_parts
	install_previous
	step "an upgrade to $version"
	upgrade
	settled 3
	has "$version" dms cluster
	disruptions
	scale
	backups
	slow_start
	nothing_lost
}
