"""A shop places orders. The inventory and delivery services each process them at their own pace."""

import uuid

import dms

ITEMS = ["kettle", "lamp", "chair"]
queue = dms.find("/queues", "example-orders")


def place_order(number, item):
    dms.send(queue, key=str(uuid.uuid4()), message={"body": {"order": number, "item": item}})
    print(f"shop: placed order {number}")


def run_service(name, action):
    group = dms.find(queue + "/groups", name)
    processed = set()
    while len(processed) < len(ITEMS):  # a real service keeps polling
        for delivery in dms.call("GET", group + "/messages"):
            order = delivery["message"]["body"]
            print(f"{name}: {action} the {order['item']} of order {order['order']}")
            processed.add(order["order"])
            dms.ack(group, delivery["handler"])


def print_backlogs():
    groups = dms.call("GET", queue + "/groups?include_outcomes=true")["groups"]
    print("backlog:", ", ".join(sorted(f"{group['name']} {group['outcomes']['backlog']}" for group in groups)))


dms.call("POST", queue + "/purge", {"source": "queue"})  # remove the messages of an earlier run

print("the delivery service is down")
for number, item in enumerate(ITEMS, start=1):
    place_order(number, item)
run_service("inventory", "reserved")
print_backlogs()

print("the delivery service is back")
run_service("delivery", "shipped")
print_backlogs()
