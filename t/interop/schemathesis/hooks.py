"""Points most of Schemathesis's requests at real resources.

Each operation's statuses are appended to the file STATUSES.
"""

import itertools
import os
import random
import re
import socket
import sys

import requests
import schemathesis

if [name for _, name in socket.if_nameindex()] != ["lo"]:
    sys.exit("Schemathesis needs a network namespace that has only lo.")

PROJECT = os.environ["QUEUES_URL"] + "/v1/organizations/o/projects/p"
SETTINGS = [
    {"kind": "fifo", "contentBasedDeduplication": True},
    {"finishedRetentionSeconds": 600, "finishedBodies": True},
    {"priorities": True, "fairGroups": True, "deduplicationWindowSeconds": 60},
]
REQUIRED = """body cron deadLetterQueueId delaysSeconds entries maxReceiveCount
    messageIds messages name queueId receiptHandle receiptHandles requests
    status target url visibilityTimeoutSeconds workerId""".split()

numbers = itertools.count()
choices = random.Random(os.environ["SEED"])
session = requests.Session()
session.trust_env = False
session.headers["Authorization"] = "Bearer " + os.environ["QUEUES_KEY"]


def post(path, **body):
    response = session.post(PROJECT + path, json=body, timeout=60)
    assert response.ok, response.text
    return response.json()


class Resources:
    """Creates what one request refers to, so that no other has deleted it."""

    def __init__(self):
        self.name = f"q{next(numbers)}"
        self.settings = choices.choice(SETTINGS)
        self.queues = set()
        self.dropped_share = choices.choice([0, 0.8])

    def create_queue(self, name, **settings):
        if name not in self.queues:
            self.queues.add(name)
            post("/queues", name=name, **self.settings, **settings)
        return name

    def other_queue(self):
        return self.create_queue(self.name + "-other")

    def queue(self):
        return self.create_queue(
            self.name,
            redrivePolicy={"deadLetterQueueId": self.other_queue(),
                           "maxReceiveCount": 2},
            schedules=[{"name": "yearly", "cron": "@yearly"}])

    def message(self):
        text = str(next(numbers))
        is_plain = "finishedBodies" in self.settings
        sent = post(f"/queues/{self.queue()}/messages", body=text,
                    groupId=None if is_plain else text)
        return sent["messages"][0]["messageId"]

    def receipt(self):
        self.message()
        received = post(f"/queues/{self.name}/messages/receive")
        return received["messages"][0]["receiptHandle"]

    def subscription(self):
        target = {"url": self.url(), "format": choices.choice(["batch", "raw"])}
        created = post("/subscriptions", queueId=self.queue(), target=target)
        return created["subscription"]

    def url(self):
        return "https://hooks.example.com/" + self.name

    def replace(self, value, field=None):
        """Replaces the strings that name a resource, and shortens waits.

        Many options exclude each other, so some requests lose most of them.
        """
        if isinstance(value, dict):
            if field == "target" and self.dropped_share:
                value = value | {"url": "", "name": None}
            return {key: self.replace(item, key) for key, item in value.items()
                    if field is None or key in REQUIRED
                    or choices.random() >= self.dropped_share}
        if isinstance(value, list):
            return [self.replace(item, field) for item in value]
        if field in ("waitSeconds", "receiveWaitSeconds"):
            return 1 if re.fullmatch(r"\d\d?", str(value)) and value else value
        if isinstance(value, str) and field in REAL and choices.random() < 0.9:
            return REAL[field](self)
        return value


REAL = {
    "org": lambda _: "o",
    "project": lambda _: "p",
    "name": lambda _: f"n{next(numbers)}",
    "gate": lambda _: "app",
    "schedule": lambda _: "yearly",
    "cron": lambda _: "*/5 * * * *",
    "timeZone": lambda _: "Europe/Berlin",
    "signingSecret": lambda _: "whsec_" + "a" * 32,
    "url": Resources.url,
    "subscription": Resources.subscription,
    **dict.fromkeys(["queue", "queueId"], Resources.queue),
    **dict.fromkeys(["messageId", "messageIds"], Resources.message),
    **dict.fromkeys(["receiptHandle", "receiptHandles", "ack"],
                    Resources.receipt),
    **dict.fromkeys(["deadLetterQueueId", "destinationQueueId",
                     "reportQueueId"], Resources.other_queue),
}


@schemathesis.hook
def before_call(context, case, kwargs):
    resources = Resources()
    case.path_parameters = resources.replace(case.path_parameters)
    case.query = resources.replace(case.query)
    case.body = resources.replace(case.body, "request")
    if resources.name in resources.queues:
        resources.message()


@schemathesis.hook
def after_call(context, case, response):
    name = case.operation.definition.raw["operationId"]
    with open(os.environ["STATUSES"], "a", encoding="utf-8") as file:
        print(name, response.status_code, file=file)
