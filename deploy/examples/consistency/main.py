"""Payments move money between two databases, although the relay and the consumer are killed on the way."""

import multiprocessing
import os
import signal
import sqlite3
import sys
import tempfile
import uuid

import dms

OPENING_BALANCE = 1000
PAYMENTS = 20
queue = dms.find("/queues", "example-payments")
group = dms.find(queue + "/groups", "merchant")


def pay(bank, amount):
    with bank:  # one transaction: the debit and its message are both stored, or neither
        bank.execute("UPDATE account SET balance = balance - ?", [amount])
        bank.execute("INSERT INTO outbox (id, amount) VALUES (?, ?)", [str(uuid.uuid4()), amount])


def relay(bank, crash_at):
    for number, id, amount in bank.execute("SELECT number, id, amount FROM outbox ORDER BY number").fetchall():
        payment = {"number": number, "id": id, "amount": amount}
        dms.send(queue, key=id, message={"body": payment, "group_key": "account-1"})
        if number == crash_at:
            crash(f"relay: killed after sending payment {number}, before deleting it from the outbox")
        with bank:
            bank.execute("DELETE FROM outbox WHERE id = ?", [id])


def credit(merchant, payment):
    with merchant:  # one transaction: the payment's ID and its credit are both stored, or neither
        if merchant.execute("INSERT OR IGNORE INTO processed VALUES (?)", [payment["id"]]).rowcount:
            merchant.execute("UPDATE account SET balance = balance + ?", [payment["amount"]])
        else:
            print(f"consumer: skipped the duplicate of payment {payment['number']}")


def consume(merchant, crash_at):
    while value(merchant, "SELECT count(*) FROM processed") < PAYMENTS:  # a real consumer keeps polling
        for delivery in dms.call("GET", group + "/messages?max_msgs=1&ack_wait=10"):
            payment = delivery["message"]["body"]
            credit(merchant, payment)
            if payment["number"] == crash_at:
                crash(f"consumer: killed after crediting payment {crash_at}, before acknowledging it")
            dms.ack(group, delivery["handler"])


def crash(text):
    print(text, flush=True)
    os.kill(os.getpid(), signal.SIGKILL)


def value(database, query):
    return database.execute(query).fetchone()[0]


def with_database(step, file, crash_at):
    step(sqlite3.connect(file), crash_at)


def run_process(step, file, crash_at=None):
    process = multiprocessing.get_context("spawn").Process(target=with_database, args=(step, file, crash_at))
    process.start()
    process.join()
    if process.exitcode != (-signal.SIGKILL if crash_at else 0):
        sys.exit(f"{step.__name__} exited with {process.exitcode}")


def main(directory):
    dms.call("POST", queue + "/purge", {"source": "queue"})  # remove the messages of an earlier run
    bank_file, merchant_file = directory + "/bank.db", directory + "/merchant.db"
    bank, merchant = sqlite3.connect(bank_file), sqlite3.connect(merchant_file)
    bank.executescript(f"""
        CREATE TABLE account (balance INTEGER); INSERT INTO account VALUES ({OPENING_BALANCE});
        CREATE TABLE outbox (number INTEGER PRIMARY KEY AUTOINCREMENT, id TEXT, amount INTEGER);""")
    merchant.executescript("""
        CREATE TABLE account (balance INTEGER); INSERT INTO account VALUES (0);
        CREATE TABLE processed (id TEXT PRIMARY KEY);""")

    def report():
        debited = OPENING_BALANCE - value(bank, "SELECT balance FROM account")
        credited = value(merchant, "SELECT balance FROM account")
        print(f"debited {debited}, credited {credited}")
        return debited == credited

    for amount in range(1, PAYMENTS + 1):
        pay(bank, amount)
    report()
    run_process(relay, bank_file, crash_at=7)
    run_process(relay, bank_file)
    stored = dms.call("GET", queue + "/messages")["messages"]
    print(f"relay: restarted; the queue has {len(stored)} messages for {PAYMENTS} payments")
    run_process(consume, merchant_file, crash_at=12)
    report()
    run_process(consume, merchant_file)
    if not report():
        sys.exit("the balances differ")
    print("the balances agree")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        main(directory)
