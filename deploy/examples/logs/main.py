"""syslog-ng ships a log file to DMS. One reader follows the errors, and another builds an index twice."""

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile

import dms

BATCHES, LINES = 3, 500
queue = dms.find("/queues", "example-logs")
errors, indexer = dms.find(queue + "/groups", "errors"), dms.find(queue + "/groups", "indexer")


@contextlib.contextmanager
def run_shipper(directory):
    program = shutil.which("syslog-ng") or shutil.which("/usr/sbin/syslog-ng")
    if not program:
        sys.exit("syslog-ng is missing; on Debian, install syslog-ng-core and syslog-ng-mod-http")
    grant = {"queue_id": queue.split("/")[-1], "permissions": ["produce"]}
    key = dms.call("POST", "/access-keys", {"description": "log example", "basic_auth": True, "queues": [grant]})
    url = dms.API + "/queues/example-logs"
    settings = {"LOG_FILE": directory + "/app.log", "QUEUE_URL": url, "KEY_ID": key["id"], "KEY_SECRET": key["secret"]}
    configuration = os.path.abspath(os.path.dirname(__file__) + "/syslog-ng.conf")
    shipper = subprocess.Popen(
        [program, "--foreground", "--no-caps", "--cfgfile", configuration, "--persist-file", directory + "/persist",
         "--pidfile", directory + "/pid", "--control", directory + "/control"], env=os.environ | settings)
    try:
        yield shipper
    finally:
        shipper.terminate()
        shipper.wait()
        dms.call("DELETE", "/access-keys/" + key["id"])


def poll(group):
    deliveries = dms.call("GET", group + "/bulk/messages")
    yield from (delivery["message"]["body"] for delivery in deliveries)
    if deliveries:
        dms.call("POST", group + "/ack", {"message": [{"handler": d["handler"], "status": "success"} for d in deliveries]})


def read(group, count):
    lines = set()
    while len(lines) < count:  # a real reader keeps polling
        if shipper.poll() is not None:
            sys.exit("syslog-ng has exited")
        lines.update(poll(group))
    return lines


dms.call("POST", queue + "/purge", {"source": "queue"})  # remove the messages of an earlier run

with tempfile.TemporaryDirectory() as directory, open(directory + "/app.log", "w") as log, run_shipper(directory) as shipper:
    written = []
    for batch in range(1, BATCHES + 1):
        lines = [f"INFO request {batch}-{n} served" for n in range(1, LINES)] + [f"ERROR request {batch}-{LINES} timed out"]
        print(*lines, sep="\n", file=log, flush=True)
        written += lines
        print("live:", *read(errors, 1))

    index = read(indexer, len(written))
    print(f"indexed {len(index)} lines")

    dms.call("POST", indexer + "/position", {"to": "begin"})
    rebuilt = read(indexer, len(written))
    print(f"replayed {len(rebuilt)} lines")
    if not index == rebuilt == set(written):
        sys.exit("the indexes differ from the file")
    print("both indexes match the file")
