"""Sends the rows of queues_outbox as jobs. See docs/jobs/outbox.md."""

import http.client
import logging
import os
import re
import signal
import ssl
import sys
import time
from contextlib import closing
from pathlib import Path
from typing import Any

import psycopg
from psycopg.conninfo import conninfo_to_dict

POLL_SECONDS = 0.2
RESPONSE_SECONDS = 10
RETRY_SECONDS = 1
# A crash repeats the uncommitted sends, so commit early if the broker is slow.
BATCH_SECONDS = 1

# The states take turns. Rejected rows thus block no others, and no backlog
# delays an unconfirmed row until the broker has forgotten its Idempotency-Key.
STATES = ("unconfirmed", "new", "rejected")

# The timeout unlocks the rows of a relay that hangs or loses its network.
SET_UP = """
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    SET LOCAL idle_in_transaction_session_timeout = '1min'"""
# A repeated request must have the same bytes, so only the row determines them.
TAKE = """
    SELECT id::text, queue, error, (options || jsonb_build_object(
        'body', data::text,
        'attributes', coalesce(options->'attributes', '{}')
                      || jsonb_build_object('job.name', name)))::text
    FROM queues_outbox
    WHERE state = %s AND send_at <= now() AND queue <> ALL(%s)
    ORDER BY send_at LIMIT 100 FOR UPDATE SKIP LOCKED"""
DELETE = "DELETE FROM queues_outbox WHERE id = %s"
REPEAT = """
    UPDATE queues_outbox SET state = 'unconfirmed', error = %s, send_at = now()
    WHERE id = %s"""
POSTPONE = """
    UPDATE queues_outbox SET state = 'rejected', error = %s,
        send_at = now() + least(now() - created_at, '1 minute') WHERE id = %s"""


def environment(name: str) -> str:
    return os.environ.get(name, "").strip()


def read_key() -> str:
    """The errors quote no input, because it could be the key."""
    key = environment("QUEUES_KEY")
    if not key and (path := environment("QUEUES_KEY_FILE")):
        try:
            text = Path(path).read_text("utf-8-sig", errors="replace")
        except OSError as error:
            raise ValueError(
                f"Cannot read QUEUES_KEY_FILE: {error.strerror}") from None
        if "\0" in text:
            raise ValueError("QUEUES_KEY_FILE must be UTF-8, not UTF-16")
        key = re.sub("(?m)^# .*", "", text).strip()
    if not re.fullmatch("[!-~]*", key):
        raise ValueError("The key must be one word of printable ASCII")
    return key


def database_options() -> dict[str, Any]:
    try:
        options = conninfo_to_dict(environment("DATABASE_URL"))
    except psycopg.ProgrammingError:  # it would quote the password
        options = {}
    if not options:
        raise ValueError("Set DATABASE_URL to a postgresql:// URL")
    # These limit the wait for a host that has gone, as in a failover.
    return {"connect_timeout": 10, "keepalives_idle": 10,
            "tcp_user_timeout": 30_000, **options, "client_encoding": "utf8"}


class Broker:
    """Uses http.client, which passes the key to no redirect target or proxy."""

    def __init__(self) -> None:
        url = re.fullmatch(r"(https?)://([^/@?#\s]+)(/[^?#\s]*)?",
                           environment("QUEUES_URL").rstrip("/"))
        project = re.fullmatch(r"([^/]+)/([^/]+)",
                               environment("QUEUES_PROJECT"))
        if not url:
            raise ValueError("Set QUEUES_URL to the broker's http or https "
                             "URL, without credentials or a query")
        if not project:
            raise ValueError("Set QUEUES_PROJECT to ORGANIZATION/PROJECT")
        read_key()  # report a mistake now
        scheme, host, prefix = url.groups("")
        self.path = (f"{prefix}/v1/organizations/{project[1]}"
                     f"/projects/{project[2]}/queues")
        if scheme == "http":
            self.connection = http.client.HTTPConnection(host)
        else:
            try:
                tls = ssl.create_default_context(
                    cafile=environment("QUEUES_CACERT") or None)
            except OSError as error:
                raise ValueError(f"Cannot read QUEUES_CACERT: {error}")
            self.connection = http.client.HTTPSConnection(host, context=tls)
        self.connection.timeout = RESPONSE_SECONDS

    def send(self, row_id: str, queue: str, body: str) -> tuple[int, str]:
        """Returns the status (0 without a response) and a printable summary."""
        headers = {"Content-Type": "application/json",
                   "Idempotency-Key": row_id}
        key = ""
        try:
            if key := read_key():  # its file may have been replaced
                headers["Authorization"] = f"Bearer {key}"
            self.connection.request("POST", f"{self.path}/{queue}/messages",
                                    body.encode(), headers)
            response = self.connection.getresponse()
            status = response.status
            text = f"{status} {response.read().decode(errors='replace')}"
        except (OSError, ValueError, http.client.HTTPException) as error:
            self.connection.close()
            status, text = 0, f"{type(error).__name__}: {error}"
        if key:  # an error page can quote the request's headers
            text = text.replace(key, "[key]")
        return status, re.sub("[^ -~]+", " ", text[:500]).strip()


class Relay:
    def __init__(self, broker: Broker) -> None:
        self.broker = broker
        self.is_stopping = False
        self.database_options = database_options()
        # For each state: its failing queues, with the ends of their pauses.
        self.pauses: dict[str, dict[str, float]] = {each: {} for each in STATES}

    def stop(self, signal_number: int, frame: object) -> None:
        self.is_stopping = True
        signal.signal(signal_number, signal.SIG_DFL)  # a second one exits

    def run(self) -> None:
        while not self.is_stopping:
            try:
                with psycopg.connect(**self.database_options,
                                     prepare_threshold=None) as database:
                    self.poll(database)
            except (psycopg.OperationalError, psycopg.InternalError,
                    psycopg.errors.UndefinedTable) as error:
                logging.warning("Reconnecting to PostgreSQL: %s", error)
                time.sleep(RETRY_SECONDS)

    def poll(self, database: psycopg.Connection[Any]) -> None:
        while not self.is_stopping:
            with database.transaction(), closing(self.broker.connection):
                database.execute(SET_UP)
                count = sum(self.send_batch(database, each) for each in STATES)
            if not count:
                time.sleep(POLL_SECONDS)

    def send_batch(self, database: psycopg.Connection[Any], state: str) -> int:
        """Returns the number of rows that it found."""
        pauses = self.pauses[state]
        rows = database.execute(TAKE, [state, list(pauses)]).fetchall()
        deadline = time.monotonic() + BATCH_SECONDS
        for row_id, queue, last_error, body in rows:
            if self.is_stopping or time.monotonic() > deadline:
                break
            status, text = self.broker.send(row_id, queue, body)
            # A maintenance page can have 200. A conflict means that the row
            # was stored, and then edited.
            if status == 201 or '"idempotency_conflict"' in text:
                database.execute(DELETE, [row_id])
                continue
            if text != last_error:
                logging.warning("Row %s for queue %s will be retried: %s",
                                row_id, queue, text)
            if status in (400, 403, 404, 413) or '"queue_full"' in text:
                database.execute(POSTPONE, [text, row_id])
                continue
            # The queue's next rows would probably fail too.
            database.execute(REPEAT, [text, row_id])
            pauses[queue] = time.monotonic() + RETRY_SECONDS
            return len(rows)
        # However slowly a queue fails, the others have now had a batch.
        self.pauses[state] = {queue: end for queue, end in pauses.items()
                              if end > time.monotonic()}
        return len(rows)


if __name__ == "__main__":
    logging.basicConfig(format="%(asctime)s %(message)s")
    try:
        relay = Relay(Broker())
    except (ValueError, http.client.InvalidURL) as mistake:
        sys.exit(str(mistake))
    signal.signal(signal.SIGTERM, relay.stop)
    signal.signal(signal.SIGINT, relay.stop)
    relay.run()
