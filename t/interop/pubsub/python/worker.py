"""A worker with Google's client. t/interop/pubsub.t describes it."""

import os
import signal
import time

from google.cloud import pubsub_v1
from google.oauth2.credentials import Credentials

TOPIC = "projects/shop/topics/jobs"
SUBSCRIPTION = "projects/shop/subscriptions/jobs"

settings = {
    "credentials": Credentials(os.environ["QUEUES_KEY"]),
    "client_options": {"api_endpoint": os.environ["PUBSUB_HOST"]},
}
ordering = pubsub_v1.types.PublisherOptions(enable_message_ordering=True)
publisher = pubsub_v1.PublisherClient(publisher_options=ordering, **settings)
subscriber = pubsub_v1.SubscriberClient(**settings)


def report(line):
    os.write(1, f"{line}\n".encode())   # print() would mix the lines of threads


def handle(message):
    name = message.attributes["name"]
    report(f"start {name}")

    if name.startswith("fail"):
        message.nack()
        return
    while name.startswith("slow") and not os.path.exists(name):
        time.sleep(0.02)
    if name.startswith("relay-"):
        publisher.publish(TOPIC, message.data, name=name[6:]).result()

    report(f"end {name} {len(message.data)}")
    message.ack()


def stop(*_):
    stream.cancel()
    report("stopping")


publisher.create_topic(name=TOPIC)
subscriber.create_subscription({
    "name": SUBSCRIPTION, "topic": TOPIC, "enable_message_ordering": True,
    "dead_letter_policy": {"dead_letter_topic": "projects/shop/topics/dead"},
})

for i in range(60):
    key = f"key{i % 3}"
    publisher.publish(TOPIC, b"job", ordering_key=key, name=f"{key}-{i}")

with subscriber:
    stream = subscriber.subscribe(SUBSCRIPTION, handle,
                                  await_callbacks_on_shutdown=True)
    signal.signal(signal.SIGTERM, stop)
    stream.result()
