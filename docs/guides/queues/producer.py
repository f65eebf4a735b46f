"""Sends each non-empty input line as a job, in batches of 10.

QUEUES_URL=http://127.0.0.1:8080 QUEUES_KEY=qk_... QUEUES_PROJECT=acme/shop \\
    python3 producer.py orders < lines

For a FIFO queue, also set GROUP_ID.
"""

import http.client
import json
import os
import random
import sys
import time
import urllib.error
import urllib.request
import uuid

URL, KEY = os.environ["QUEUES_URL"], os.environ["QUEUES_KEY"]
ORG, PROJECT = os.environ["QUEUES_PROJECT"].split("/")
QUEUE = f"/v1/organizations/{ORG}/projects/{PROJECT}/queues/{sys.argv[1]}"
GROUP_ID = os.environ.get("GROUP_ID")


def send(messages: list[dict[str, object]]) -> None:
    """Retries with the same key and body, so the batch is stored once."""
    request = urllib.request.Request(
        f"{URL}{QUEUE}/messages", json.dumps({"messages": messages}).encode(),
        {"Authorization": f"Bearer {KEY}", "Content-Type": "application/json",
         "Idempotency-Key": str(uuid.uuid4())})
    backoff = 0.2
    while True:
        delay = backoff * random.uniform(0.5, 1)
        try:
            with urllib.request.urlopen(request, timeout=10):
                return
        except urllib.error.HTTPError as error:
            if error.code != 429 and error.code < 500:
                sys.exit(f"{error.code} {error.read().decode()}")
            retry_after = error.headers.get("Retry-After", "")
            if retry_after.isdecimal():
                delay = max(delay, min(int(retry_after), 60))
            print(f"{error.code}; retrying", file=sys.stderr)
        except (OSError, http.client.HTTPException) as error:
            print(f"{error}; retrying", file=sys.stderr)
        time.sleep(delay)
        backoff = min(backoff * 2, 10)


def main() -> None:
    batch: list[dict[str, object]] = []
    for line in sys.stdin:
        if body := line.rstrip("\r\n"):
            # Workers skip an id that they have done. That covers a retry
            # after the key has expired, which takes 5 minutes by default.
            batch.append({"body": body, "groupId": GROUP_ID,
                          "attributes": {"id": str(uuid.uuid4())}})
        if len(batch) == 10:
            send(batch)
            batch = []
    if batch:
        send(batch)


if __name__ == "__main__":
    main()
