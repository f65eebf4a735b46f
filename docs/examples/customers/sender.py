"""Sends an application's events to its customers' endpoints.

QUEUES_URL=http://127.0.0.1:8080 QUEUES_KEY=qk_... QUEUES_PROJECT=acme/shop \\
    ENDPOINTS=endpoints.sqlite python3 sender.py COMMAND

add NAME URL TYPE...       Add an endpoint, and print its secret
remove NAME                Remove it, with its undelivered events
emit TYPE ID JSON          Send an event to all endpoints of its type
failures NAME              List an endpoint's undelivered events
resend NAME MESSAGE_ID     Retry one of them
replay NAME TYPE ID JSON   Send a delivered event again
attempts NAME              List the attempts that reports.py has stored
test NAME [SECONDS]        Send a test event, and wait for its report

With SETTINGS=FILE, add merges that JSON object into the new subscription.
If JSON is -, it is read from standard input.
"""

import inspect
import json
import os
import re
import sqlite3
import sys
import time
import urllib.error
import urllib.parse
import urllib.request
import uuid
from collections.abc import Iterator
from typing import Any

ORG, PROJECT = os.environ["QUEUES_PROJECT"].split("/")
API = f"{os.environ['QUEUES_URL']}/v1/organizations/{ORG}/projects/{PROJECT}"
MAX_BACKLOG = int(os.environ.get("MAX_BACKLOG", 10_000))
REPORTS = "webhook-reports"
MAX_REPORTS = 100_000
MAX_EVENT_BYTES = 1_048_576
DAY = 86_400


def open_database() -> sqlite3.Connection:
    connection = sqlite3.connect(os.environ["ENDPOINTS"], isolation_level=None)
    connection.executescript("""
        CREATE TABLE IF NOT EXISTS endpoints
            (type, name, queue, PRIMARY KEY (type, name));
        CREATE TABLE IF NOT EXISTS attempts
            (delivery PRIMARY KEY, queue, message, event, at, status, error);
        CREATE INDEX IF NOT EXISTS by_message ON attempts (queue, message)""")
    return connection


def encode(value: object) -> bytes:
    """Escapes can triple the size, and only a lone surrogate needs one."""
    text = json.dumps(value, ensure_ascii=False)
    return text.encode(errors="backslashreplace")


def api(method: str, path: str, body: object = None, *, key: str = "",
        ignore: str = "") -> Any:
    """Returns None for the error code `ignore`. Others raise an OSError."""
    request = urllib.request.Request(
        API + path, None if body is None else encode(body),
        {"Authorization": f"Bearer {os.environ['QUEUES_KEY']}",
         "Content-Type": "application/json",
         **({"Idempotency-Key": key} if key else {})}, method=method)
    try:
        with urllib.request.urlopen(request, timeout=10) as response:
            return json.loads(response.read() or "{}")
    except urllib.error.HTTPError as error:
        text = error.read().decode(errors="replace")
        if ignore and f'"error":"{ignore}"' in text:
            return None
        raise OSError(f"{error.code} {text}") from None


def is_endpoint(name: str) -> bool:
    return bool(database.execute(
        "SELECT 1 FROM endpoints WHERE name = ?", [name]).fetchall())


def subscription_of(name: str) -> Any:
    found = api("GET", f"/subscriptions?queue={name}")["subscriptions"]
    if not found:
        sys.exit(f"{name} has no subscription. Add the endpoint again.")
    return found[0]


def current_error(subscription: Any) -> str:
    status = subscription["status"]  # lastError stays after a recovery
    is_failing = status["health"] == "failing"
    return str(status["lastError"]["message"]) if is_failing else ""


def waits_for(subscription: Any) -> str:
    error = current_error(subscription)
    if subscription["state"] == "paused":
        return f"waits for the subscription to be resumed. {error}".strip()
    if error:
        return f"waits for the endpoint to recover. {error}"
    return "waits for its turn, or for the endpoint's response."


def reserve(name: str) -> None:
    """A customer must never be subscribed to a queue with another purpose."""
    if not re.fullmatch("[A-Za-z0-9_-]+", name):
        sys.exit("An endpoint name may contain only letters, digits, _ and -.")
    for queue in (name, f"{name}-dead"):
        if api("GET", f"/queues/{queue}", ignore="queue_not_found"):
            sys.exit(f"The queue {queue} has another use. Choose another name.")
    database.execute("INSERT INTO endpoints (name) VALUES (?)", [name])


def create_queue(name: str, **settings: Any) -> None:
    api("POST", "/queues", {"name": name, **settings}, ignore="queue_exists")


def read_settings() -> dict[str, Any]:
    if not os.environ.get("SETTINGS"):
        return {}
    with open(os.environ["SETTINGS"], encoding="utf-8") as file:
        settings = json.load(file)
    if not (isinstance(settings, dict)
            and isinstance(settings.get("target", {}), dict)):
        sys.exit("SETTINGS and its target must be JSON objects.")
    return settings


def add(name: str, url: str, *types: str) -> None:
    """Safe to repeat. An Idempotency-Key would outlast a removal."""
    settings = read_settings()
    create_queue(REPORTS, maxBacklog=MAX_REPORTS)
    if not is_endpoint(name):
        reserve(name)
    create_queue(f"{name}-dead", retentionSeconds=14 * DAY)
    create_queue(name, maxBacklog=MAX_BACKLOG, retentionSeconds=7 * DAY,
                 maxMessageBytes=MAX_EVENT_BYTES,
                 deduplicationWindowSeconds=3600, redrivePolicy={
                     "deadLetterQueueId": f"{name}-dead",
                     "maxReceiveCount": 20})
    created = api("POST", "/subscriptions", {
        "queueId": name, "reportQueueId": REPORTS,
        "retryPolicy": {"delaysSeconds": [5, 300, 7200], "pauseOn": [410],
                        "pauseAfterSeconds": 5 * DAY},
        **settings,
        "target": {"url": url, "format": "raw",
                   "attributeHeaders": {"webhook-id": "eventId"},
                   **settings.get("target", {})},
    }, ignore="subscription_exists")
    subscription = created or subscription_of(name)
    if not created and subscription["target"].get("url") != url:
        sys.exit(f"{name} exists with another URL. To change it: "
                 f"queuectl subscriptions update {name} --url URL")
    if not created:  # a report queue that was created again has a new id
        api("PATCH", f"/subscriptions/{subscription['subscription']}",
            {"reportQueueId": REPORTS})
    queue = subscription["queue"]
    database.executemany("INSERT OR REPLACE INTO endpoints VALUES (?, ?, ?)",
                         [(event_type, name, queue) for event_type in types])
    database.execute(  # the types of a deleted queue with this name
        "DELETE FROM endpoints WHERE name = ? AND queue != ?", [name, queue])
    print(created["standardWebhooksSecret"] if created
          else "The endpoint exists. If its secret is lost, rotate it.")
    if settings and not created:
        print("SETTINGS was not applied. To change an existing endpoint: "
              f"queuectl subscriptions update {name}", file=sys.stderr)


def remove(name: str) -> None:
    """Safe to repeat. Without a type, the endpoint gets no more events."""
    database.execute("UPDATE endpoints SET type = NULL WHERE name = ?", [name])
    for queue in (name, f"{name}-dead"):
        api("DELETE", f"/queues/{queue}", ignore="queue_not_found")
    database.execute("DELETE FROM endpoints WHERE name = ?", [name])


def send(name: str, event_type: str, event_id: str, data: str, key: str) -> str:
    """Returns the message id, or "" if the endpoint's queue is full."""
    body = encode(
        {"id": event_id, "type": event_type, "data": json.loads(data)}).decode()
    sent = api("POST", f"/queues/{name}/messages", {
        "body": body, "attributes": {"eventId": event_id, "type": event_type},
    }, key=key, ignore="queue_full")
    return str(sent["messages"][0]["messageId"]) if sent else ""


def emit(event_type: str, event_id: str, data: str) -> None:
    """One endpoint's error must not keep the event from the others."""
    failed = False
    for (name,) in database.execute(
            "SELECT name FROM endpoints WHERE type = ? ORDER BY name",
            [event_type]).fetchall():
        try:
            message_id = send(name, event_type, event_id, data, key=event_id)
            print(name, message_id or "is full")  # if full, record it as missed
        except OSError as error:
            print(name, error, file=sys.stderr)
            failed = True
    if failed:
        sys.exit("Repeat the command: stored events are not duplicated.")


def replay(name: str, event_type: str, event_id: str, data: str) -> None:
    message_id = send(name, event_type, event_id, data, key=uuid.uuid4().hex)
    if not message_id:
        sys.exit(f"{name} is full")
    print(name, message_id)


def peek(queue: str, state: str) -> Iterator[Any]:
    query = {"state": state, "limit": 100}
    while True:
        page = api(
            "GET", f"/queues/{queue}/messages?{urllib.parse.urlencode(query)}")
        yield from page["messages"]
        if not page["nextPageToken"]:
            return
        query["pageToken"] = page["nextPageToken"]


def failures(name: str) -> None:
    """Behind an open circuit breaker or a pause, most events are visible."""
    endpoint_error = current_error(subscription_of(name))
    listed = set()  # an event can change its state between two requests
    for label, queue, state in (("waiting", name, "visible"),
                                ("running", name, "running"),
                                ("retrying", name, "retrying"),
                                ("dead", f"{name}-dead", "visible")):
        for message in peek(queue, state):
            if message["messageId"] in listed:
                continue
            listed.add(message["messageId"])
            error = (message["attributes"].get("ezgh.deadLetterReason")
                     or message.get("lastFailure") or endpoint_error)
            print(f"{label} {message['messageId']} {message['body']}\t{error}")


def resend(name: str, message_id: str) -> None:
    ids = {"messageIds": [message_id]}
    failed = api("POST", f"/queues/{name}/messages/run-now", ids)["failed"]
    code = failed[0]["error"] if failed else None
    if (code == "message_not_found"
            and not api("POST", f"/queues/{name}-dead/redrive", ids)["moved"]):
        sys.exit(f"{message_id} is neither a waiting event nor a dead letter")
    subscription = subscription_of(name)
    was_due = code == "message_not_waiting"
    if was_due or subscription["state"] == "paused":
        print(message_id, waits_for(subscription))


def attempts(name: str) -> None:
    for at, event_id, status, error in database.execute(
            "SELECT at, event, status, error FROM attempts WHERE queue = ?"
            " ORDER BY at, rowid", [subscription_of(name)["queue"]]).fetchall():
        print(at, event_id, error or status)


def test(name: str, seconds: str = "35") -> None:
    """The default wait is a little longer than a delivery's timeout."""
    deadline = time.monotonic() + float(seconds)
    subscription = subscription_of(name)
    reports = api("GET", f"/queues/{REPORTS}", ignore="queue_not_found")
    if not reports or subscription.get("reportQueueId") != reports["queueId"]:
        sys.exit(f"{name} sends no reports to {REPORTS}. "
                 "Add the endpoint again, which keeps its secret and events.")
    queue = subscription["queue"]
    event_id = f"test-{uuid.uuid4()}"
    message_id = send(name, "test", event_id, "{}", key=event_id)
    if not message_id:
        sys.exit(f"{name} is full")
    report = None
    while not report and time.monotonic() < deadline:
        time.sleep(0.2)
        report = database.execute(
            "SELECT status, error FROM attempts WHERE queue = ? AND message = ?"
            " LIMIT 1", [queue, message_id]).fetchone()
    status, error = report or (None, None)
    if report and not error:
        print(f"The endpoint returned {status}.")
        return
    api("DELETE", f"/queues/{name}/messages/{message_id}",
        ignore="message_not_found")  # or it would be retried for days
    sys.exit(error or "No report came. " + (
        current_error(subscription_of(name))
        or "Check for a pause or a backlog, and that reports.py is running."))


if __name__ == "__main__":
    commands: dict[str, Any] = {
        "add": add, "remove": remove, "emit": emit, "failures": failures,
        "resend": resend, "replay": replay, "attempts": attempts, "test": test}
    try:
        command, arguments = commands[sys.argv[1]], sys.argv[2:]
        inspect.signature(command).bind(*arguments)
    except (LookupError, TypeError):
        sys.exit(__doc__)
    database = open_database()
    if command not in (add, emit) and not is_endpoint(arguments[0]):
        sys.exit(f"There is no endpoint {arguments[0]}.")
    try:
        if command in (emit, replay) and arguments[-1] == "-":
            arguments[-1] = sys.stdin.read()  # an argument has at most 128 KiB
        command(*arguments)
    except (OSError, ValueError) as error:
        sys.exit(str(error))
