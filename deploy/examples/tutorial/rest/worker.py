import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor, wait

import dms

group = dms.find(dms.find("/queues", "thumbnails.fifo") + "/groups", "sqs")


def resize(image):
    if image.split(".")[-1] not in sys.argv[1:]:
        raise ValueError("unsupported format")
    print("resizing", image, flush=True)
    time.sleep(3)


def handle(delivery):
    image, handler = delivery["message"]["body"], delivery["handler"]
    job = pool.submit(resize, image)
    while wait([job], timeout=2).not_done:
        [result] = dms.call("POST", group + "/extend", {"message": [{"handler": handler, "ack_wait": 10}]})["message"]
        handler = result["handler"]  # an extension returns a new receipt handle
    if error := job.exception():
        dms.ack(group, handler, "fail", reason=str(error))
        print(f"failed {image}: {error}", flush=True)
    else:
        dms.ack(group, handler)
        print("done", image, flush=True)


stopping = threading.Event()
signal.signal(signal.SIGINT, lambda *_: stopping.set())
signal.signal(signal.SIGTERM, lambda *_: stopping.set())

with ThreadPoolExecutor() as pool:
    while not stopping.is_set():
        try:
            for delivery in dms.call("GET", group + "/messages?max_msgs=1&time_wait=5&ack_wait=10"):
                handle(delivery)
        except Exception as error:  # DMS redelivers an unacknowledged message
            print(error, file=sys.stderr)
            time.sleep(1)
print("stopped")
