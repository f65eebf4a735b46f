"""Sends an application's events to its customers' endpoints.

QUEUES_URL=http://127.0.0.1:8080 QUEUES_KEY=qk_... QUEUES_PROJECT=acme/shop \\
    ENDPOINTS=endpoints.sqlite python3 sender.py COMMAND

add NAME URL TYPE...       Add an endpoint, and print its secret
types NAME TYPE...         Replace its event types
assign NAME CUSTOMER       Set its customer
remove NAME                Remove it, its undelivered events and its attempts
notify CUSTOMER TYPE ID JSON
                           Send an event to that customer's endpoints
failures NAME              List an endpoint's undelivered events
resend NAME MESSAGE_ID     Retry one of them
replay NAME TYPE ID JSON   Send a delivered event again
attempts NAME              List the attempts that reports.py has stored
test NAME [SECONDS]        Send a test event, and wait for its report

In an endpoint's types, * matches any text.
types and assign keep the endpoint's secret and backlog.
An endpoint belongs to the customer NAME, unless add has CUSTOMER=OTHER.
With CUSTOMER set, a command fails if NAME belongs to another customer.
With SETTINGS=FILE, add merges that JSON object into the new subscription.
If JSON is -, it is read from standard input.
"""

import contextlib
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
from collections.abc import Iterable, Iterator
from typing import Any

ORG, PROJECT = os.environ["QUEUES_PROJECT"].split("/")
API = f"{os.environ['QUEUES_URL']}/v1/organizations/{ORG}/projects/{PROJECT}"
MAX_BACKLOG = int(os.environ.get("MAX_BACKLOG", 10_000))
REPORTS = "webhook-reports"
MAX_REPORTS = 100_000
MAX_EVENT_BYTES = 1_048_576
DAY = 86_400

# A row of `endpoints` without a type keeps an endpoint that has no exact type.
# The triggers keep the other tables consistent with that one. An endpoint
# has the customer '' from the start of its removal. Attempts are deleted with
# the last row that has their queue, because nothing else names their customer.
SCHEMA = """
CREATE TABLE IF NOT EXISTS endpoints
    (type, name, queue, PRIMARY KEY (type, name));
CREATE TABLE IF NOT EXISTS patterns
    (name, pattern, PRIMARY KEY (name, pattern));
CREATE TABLE IF NOT EXISTS owners (name PRIMARY KEY, customer);
CREATE TABLE IF NOT EXISTS attempts
    (delivery PRIMARY KEY, queue, message, event, at, status, error);
CREATE INDEX IF NOT EXISTS by_message ON attempts (queue, message);
CREATE INDEX IF NOT EXISTS by_queue ON endpoints (queue);

CREATE TRIGGER IF NOT EXISTS removing AFTER UPDATE OF type ON endpoints
WHEN new.type IS NULL BEGIN
    DELETE FROM patterns WHERE name = old.name;
    INSERT OR REPLACE INTO owners VALUES (old.name, '');
END;
CREATE TRIGGER IF NOT EXISTS removed AFTER DELETE ON endpoints BEGIN
    DELETE FROM patterns WHERE name = old.name AND NOT EXISTS
        (SELECT 1 FROM endpoints WHERE name = old.name AND queue = old.queue);
    DELETE FROM owners WHERE name = old.name AND NOT EXISTS
        (SELECT 1 FROM endpoints WHERE name = old.name);
END;
CREATE TRIGGER IF NOT EXISTS queue_removed AFTER DELETE ON endpoints
WHEN NOT EXISTS (SELECT 1 FROM endpoints WHERE queue = old.queue) BEGIN
    DELETE FROM attempts WHERE queue = old.queue;
END"""


def open_database() -> sqlite3.Connection:
    connection = sqlite3.connect(os.environ["ENDPOINTS"], isolation_level=None)
    connection.executescript(SCHEMA)
    return connection


@contextlib.contextmanager
def transaction() -> Iterator[None]:
    with database:
        database.execute("BEGIN IMMEDIATE")
        yield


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


def customer_of(name: str) -> str:
    row = database.execute(
        "SELECT coalesce(customer, name) FROM endpoints"
        " LEFT JOIN owners USING (name) WHERE name = ?", [name]).fetchone()
    if not row or not row[0]:
        sys.exit(f"{name} is being removed. Repeat its removal, "
                 "or assign it to its customer and repeat its add.")
    return str(row[0])


def check_customer(name: str) -> None:
    if "CUSTOMER" in os.environ and os.environ["CUSTOMER"] != customer_of(name):
        sys.exit(f"The endpoint {name} belongs to another customer.")


def find_subscription(name: str) -> Any:
    page = api("GET", f"/subscriptions?queue={name}", ignore="queue_not_found")
    return page["subscriptions"][0] if page and page["subscriptions"] else None


def subscription_of(name: str) -> Any:
    return (find_subscription(name)
            or sys.exit(f"{name} has no subscription. Add the endpoint again."))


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
    with transaction():
        for other in (f"{name}-dead", name.removesuffix("-dead"), name):
            if is_endpoint(other):  # its add has not created the queues yet
                sys.exit(f"The endpoint {other} exists. Choose another name.")
        database.execute("INSERT INTO endpoints (name) VALUES (?)", [name])
        database.execute("INSERT INTO owners VALUES (?, ?)",
                         [name, os.environ.get("CUSTOMER", name)])


def create_queue(name: str, **settings: Any) -> None:
    api("POST", "/queues", {"name": name, **settings}, ignore="queue_exists")


def read_settings(name: str, url: str) -> dict[str, Any]:
    if not os.environ.get("SETTINGS"):
        return {}
    with open(os.environ["SETTINGS"], encoding="utf-8-sig") as file:
        settings = json.load(file)
    if not (isinstance(settings, dict)
            and isinstance(settings.get("target", {}), dict)):
        sys.exit("SETTINGS and its target must be JSON objects.")
    if (settings.get("queueId", name) != name
            or settings.get("target", {}).get("url", url) != url):
        sys.exit("SETTINGS has another endpoint's queueId or url. Remove it.")
    return settings


def store_types(name: str, queue: str, types: Iterable[str]) -> None:
    """Call it in a transaction. It drops the types of a deleted queue."""
    customer_of(name)  # fails if a removal has started
    database.execute(
        "INSERT INTO endpoints SELECT NULL, ?, ?"
        " EXCEPT SELECT * FROM endpoints", [name, queue])
    database.execute(
        "DELETE FROM endpoints WHERE name = ? AND queue != ?", [name, queue])
    for event_type in types:
        if "*" in event_type:
            database.execute("INSERT OR IGNORE INTO patterns VALUES (?, ?)",
                             [name, event_type])
        else:
            database.execute("INSERT OR IGNORE INTO endpoints VALUES (?, ?, ?)",
                             [event_type, name, queue])


def add(name: str, url: str, *types: str) -> None:
    """Safe to repeat. An Idempotency-Key would outlast a removal."""
    settings = read_settings(name, url)
    create_queue(REPORTS, maxBacklog=MAX_REPORTS)
    if not is_endpoint(name):
        reserve(name)
    check_customer(name)
    if customer_of(name) != os.environ.get("CUSTOMER", name):
        existing = find_subscription(name)
        if not existing or existing["target"].get("url") != url:
            sys.exit(f"{name} belongs to {customer_of(name)}. "
                     "Set CUSTOMER, or choose another name.")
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
    location = subscription["target"].get("name")
    if not created and not location and subscription["target"]["url"] != url:
        sys.exit(f"{name} exists with another URL. To change it: "
                 f"queuectl subscriptions update {name} --url URL")
    if not created:  # a report queue that was created again has a new id
        api("PATCH", f"/subscriptions/{subscription['subscription']}",
            {"reportQueueId": REPORTS})
    with transaction():
        store_types(name, subscription["queue"], types)
    print(created["standardWebhooksSecret"] if created
          else "The endpoint exists. If its secret is lost, rotate it.")
    if location:
        print(f"The URL was not applied. {name} delivers to the nginx "
              f"location {location}, which has its own.", file=sys.stderr)
    if settings and not created:
        print("SETTINGS was not applied. To change an existing endpoint: "
              f"queuectl subscriptions update {name}", file=sys.stderr)


def set_types(name: str, *types: str) -> None:
    queue = subscription_of(name)["queue"]
    with transaction():
        store_types(name, queue, [])  # a last row keeps the customer
        database.execute("DELETE FROM patterns WHERE name = ?", [name])
        database.execute(
            "DELETE FROM endpoints WHERE name = ? AND type NOT NULL", [name])
        store_types(name, queue, types)


def check_argument(customer: str) -> None:
    if not customer:
        sys.exit("The customer must not be empty.")
    if os.environ.get("CUSTOMER", customer) != customer:
        sys.exit(f"CUSTOMER differs from the argument {customer}. Unset it.")


def assign(name: str, customer: str) -> None:
    check_argument(customer)
    database.execute(
        "INSERT OR REPLACE INTO owners SELECT name, ? FROM endpoints"
        " WHERE name = ?", [customer, name])


def remove(name: str) -> None:
    """Safe to repeat. Without a type, the endpoint gets no more events."""
    if name not in endpoints_of(""):
        check_customer(name)
    database.execute("UPDATE endpoints SET type = NULL WHERE name = ?", [name])
    for queue in (name, f"{name}-dead"):
        api("DELETE", f"/queues/{queue}", ignore="queue_not_found")
    database.execute("DELETE FROM endpoints WHERE name = ?", [name])


def read_data(text: str) -> object:
    try:  # an argument has at most 128 KiB
        return json.loads(sys.stdin.read() if text == "-" else text)
    except ValueError as error:
        sys.exit(f"The event's data is not JSON: {error}")


def send(name: str, event_type: str, event_id: str, data: object,
         key: str) -> str:
    """Returns the message id, or "" if the endpoint's queue is full."""
    body = encode({"id": event_id, "type": event_type, "data": data}).decode()
    sent = api("POST", f"/queues/{name}/messages", {
        "body": body, "attributes": {"eventId": event_id, "type": event_type},
    }, key=key, ignore="queue_full")
    return str(sent["messages"][0]["messageId"]) if sent else ""


def matches(pattern: str, event_type: str) -> bool:
    """As a regular expression, a pattern with many * could stall all sends."""
    first, *middle, last = pattern.split("*")
    start, end = len(first), len(event_type) - len(last)
    for part in middle:
        start = event_type.find(part, start, end)
        if start < 0:
            return False
        start += len(part)
    return (start <= end and event_type.startswith(first)
            and event_type.endswith(last))


def endpoints_for(event_type: str) -> set[str]:
    exact = database.execute(
        "SELECT name FROM endpoints WHERE type = ?", [event_type])
    patterns = database.execute("SELECT name, pattern FROM patterns")
    return {name for (name,) in exact} | {
        name for name, pattern in patterns if matches(pattern, event_type)}


def endpoints_of(customer: str) -> set[str]:
    return {name for (name,) in database.execute(
        "SELECT name FROM endpoints LEFT JOIN owners USING (name)"
        " WHERE coalesce(customer, name) = ?", [customer])}


def notify(customer: str, event_type: str, event_id: str, text: str) -> None:
    """One endpoint's error must not keep the event from the others."""
    check_argument(customer)
    data = read_data(text)
    own = endpoints_of(customer)
    if not own:
        print(f"The customer {customer} has no endpoint.", file=sys.stderr)
    failed = False
    for name in sorted(own & endpoints_for(event_type)):
        try:
            message_id = send(name, event_type, event_id, data, key=event_id)
            print(name, message_id or "is full")  # if full, record it as missed
        except OSError as error:
            print(name, error, file=sys.stderr)
            failed = True
    if failed:
        sys.exit("Repeat the command: stored events are not duplicated. "
                 "A different event needs its own id.")


def replay(name: str, event_type: str, event_id: str, text: str) -> None:
    message_id = send(name, event_type, event_id, read_data(text),
                      key=uuid.uuid4().hex)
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
    """Behind an open circuit breaker or a pause, most events are visible.

    An event that changes its state during the listing can be missed.
    """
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
    message_id = send(name, "test", event_id, {}, key=event_id)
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
        "add": add, "types": set_types, "assign": assign, "remove": remove,
        "notify": notify, "failures": failures,
        "resend": resend, "replay": replay, "attempts": attempts, "test": test}
    try:
        command, arguments = commands[sys.argv[1]], sys.argv[2:]
        inspect.signature(command).bind(*arguments)
    except (LookupError, TypeError):
        sys.exit(__doc__)
    if os.environ.get("CUSTOMER") == "":
        sys.exit("CUSTOMER is empty. Set it to a customer, or unset it.")
    if os.environ.get("SETTINGS") and command is not add:
        print("SETTINGS was not applied. Only add uses it.", file=sys.stderr)
    database = open_database()
    if command not in (add, notify):
        if not is_endpoint(arguments[0]):
            sys.exit(f"There is no endpoint {arguments[0]}.")
        if command is not remove:  # which a customer must be able to repeat
            check_customer(arguments[0])
    try:
        command(*arguments)
    except (OSError, ValueError) as error:
        sys.exit(str(error))
