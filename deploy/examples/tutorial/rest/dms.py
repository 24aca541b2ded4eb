"""A minimal client for the REST API of DMS."""

import json
import os
import time
from http.client import HTTPException
from urllib.error import HTTPError
from urllib.request import Request, urlopen

API = f"{os.environ['DMS_ENDPOINT']}/v2/{os.environ['DMS_PROJECT_ID']}"


def call(method, path, body=None, headers=()):
    """Send a request. Retry transient errors for a minute, which is within the deduplication window."""
    headers = {"Content-Type": "application/json", **dict(headers)}
    request = Request(API + path, body and json.dumps(body).encode(), headers, method=method)
    request.add_unredirected_header("X-Auth-Token", os.environ["DMS_TOKEN"])
    deadline = time.monotonic() + 60
    while True:
        try:
            with urlopen(request, timeout=30) as response:
                return json.loads(response.read() or "null")
        except HTTPError as error:
            problem, delay = error.read().decode(), int(error.headers.get("Retry-After", 1))
            if error.code < 500 and error.code != 429:
                raise RuntimeError(problem) from None
        except (OSError, HTTPException) as error:  # no complete response
            problem, delay = error, 1
        if time.monotonic() + delay > deadline:
            raise RuntimeError(problem)
        time.sleep(delay)


def find(path, name):
    """Return the path of the queue or group with this name in the listing at path."""
    listing = call("GET", path)[path.split("/")[-1]]
    return path + "/" + {item["name"]: item["id"] for item in listing}[name]


def send(queue, key, message):
    """Store a message once, however often the request is retried with this key."""
    [result] = call("POST", queue + "/messages", {"messages": [message]}, {"Idempotency-Key": key})["messages"]
    if result["state"] != 0:
        raise RuntimeError(result["error"])


def ack(group, handler, status="success", **fields):
    call("POST", group + "/ack", {"message": [{"handler": handler, "status": status, **fields}]})
