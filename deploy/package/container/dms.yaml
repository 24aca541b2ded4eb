# Shared by all three nodes: the node name defaults to the host name.
data_folder: /var/lib/dms/data
keys_folder: /keys
api:
  listen: 0.0.0.0:8080
  insecure_plaintext: true # compose.yaml publishes the port on loopback only
admin: {listen: "0.0.0.0:9090"}
cluster:
  listen: 0.0.0.0:6222
  peers:
    - {name: dms-1, address: "dms-1:6222"}
    - {name: dms-2, address: "dms-2:6222"}
    - {name: dms-3, address: "dms-3:6222"}
access_keys:
  - id: FIRSTKEY
    secret_file: /keys/firstkey
    project: 8f14e45fceea167a5a36dedd4bea2543
    project_name: first
    roles: [manager, operator]
