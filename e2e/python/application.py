"""An aiobotocore producer and consumer. See the type "application" in e2e/clients."""

import asyncio
import logging
import os
import signal
import sys
from collections.abc import Awaitable
from typing import Any

from aiobotocore.session import get_session
from botocore.exceptions import BotoCoreError, ClientError

ENDPOINT = os.environ["AWS_ENDPOINT_URL"]
log = logging.getLogger("application")


async def attempt(action: Awaitable[object]) -> bool:
    """Runs an action, and logs its failure."""
    try:
        await action
    except (BotoCoreError, ClientError, ValueError):
        log.warning("An attempt failed", exc_info=True)
        return False
    return True


async def handle(sqs: Any, url: str, message: dict[str, str]) -> None:
    if message["Body"] == "poison":
        raise ValueError("cannot handle poison")
    print("handled", message["Body"], flush=True)
    await sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])


async def poll(sqs: Any, url: str) -> None:
    received = await sqs.receive_message(QueueUrl=url, WaitTimeSeconds=20, MaxNumberOfMessages=10)
    for message in received.get("Messages", []):
        await attempt(handle(sqs, url, message))


async def consume(sqs: Any, url: str) -> None:
    while True:
        await attempt(poll(sqs, url))


async def produce(sqs: Any, sns: Any, urls: dict[str, str]) -> None:
    async def send(destination: str, body: str, group: str) -> None:
        if destination not in urls:
            await sns.publish(TopicArn=os.environ["TOPIC_ARN"], Message=body)
        elif destination.endswith(".fifo"):
            await sqs.send_message(QueueUrl=urls[destination], MessageBody=body, MessageGroupId=group, MessageDeduplicationId=body)
        else:
            await sqs.send_message(QueueUrl=urls[destination], MessageBody=body)

    lines = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async for line in lines:
        destination, body, group = line.decode().split()
        while not await attempt(send(destination, body, group)):
            await asyncio.sleep(0.2)
        print("sent", destination, body, flush=True)


async def main() -> None:
    session = get_session()
    async with session.create_client("sqs", endpoint_url=ENDPOINT) as sqs, session.create_client("sns", endpoint_url=ENDPOINT) as sns:
        urls = {name: (await sqs.get_queue_url(QueueName=name))["QueueUrl"] for name in ("jobs", "steps.fifo")}
        work = asyncio.gather(produce(sqs, sns, urls), *(consume(sqs, url) for url in urls.values()))
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, work.cancel)
        try:
            await work
        except asyncio.CancelledError:
            print("stopped")


logging.basicConfig(format="%(levelname)s %(name)s - %(message)s")
asyncio.run(main())
