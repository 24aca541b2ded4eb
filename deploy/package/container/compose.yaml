# Three nodes on one machine, to try a cluster:
#
#   docker load < dms_VERSION_amd64.image.tar
#   export DMS=dms:VERSION
#   docker compose up --wait
#   docker compose cp dms-1:/keys/firstkey .
#   dms login --endpoint http://127.0.0.1:8081 --access-key FIRSTKEY <firstkey
#
# The API is on ports 8081 to 8083. Data survives "docker compose down"; add --volumes to delete it.
name: dms
x-node: &node
  image: ${DMS:?set DMS to the image name, such as dms:0.9.0}
  configs: [{source: dms, target: /etc/dms/dms.yaml}]
  depends_on: {keys: {condition: service_completed_successfully}}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  stop_grace_period: 90s
services:
  keys:
    image: ${DMS:?set DMS to the image name, such as dms:0.9.0}
    command: [keys, init, --dir, /keys, --secret, /keys/firstkey, --unless-there]
    volumes: [keys:/keys]
    healthcheck: {disable: true}
  dms-1: {<<: *node, hostname: dms-1, ports: ["127.0.0.1:8081:8080"], volumes: ["keys:/keys:ro", "data-1:/var/lib/dms"]}
  dms-2: {<<: *node, hostname: dms-2, ports: ["127.0.0.1:8082:8080"], volumes: ["keys:/keys:ro", "data-2:/var/lib/dms"]}
  dms-3: {<<: *node, hostname: dms-3, ports: ["127.0.0.1:8083:8080"], volumes: ["keys:/keys:ro", "data-3:/var/lib/dms"]}
volumes:
  keys:
  data-1:
  data-2:
  data-3:
configs:
  dms: {file: dms.yaml}
