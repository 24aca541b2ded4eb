import sys

import dms

queue = dms.find("/queues", "thumbnails.fifo")

for image in sys.argv[1:]:
    dms.send(queue, key=image, message={"body": image, "group_key": image})
    print("sent", image)
