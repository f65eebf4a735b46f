# Pops events, and pushes a receipt for each to another queue, exactly once: one
# transaction acknowledges the handled events and pushes their receipts.
# On SIGTERM, it finishes the work in progress and exits.
#
#   QUEEN_URL=http://127.0.0.1:8080 QUEEN_KEY=qk_... \
#   python3 consumer.py events billing receipts

import http.client
import json
import os
import random
import signal
import sys
import threading
import time
import urllib.error
import urllib.parse
import urllib.request

URL, KEY = os.environ["QUEEN_URL"], os.environ["QUEEN_KEY"]
QUEUE, GROUP, RESULTS = sys.argv[1:4]
LEASE = int(os.environ.get("LEASE", 30))                               # seconds


class Stop(Exception):
    pass


stopping = polling = False


def stop(*_):
    global stopping
    stopping = True
    if polling:                         # idle: a message that arrives now is redelivered
        raise Stop


signal.signal(signal.SIGTERM, stop)
signal.signal(signal.SIGINT, stop)


# Retries 429, 5xx and connection errors with backoff, waiting at least for
# Retry-After (at most a minute). During shutdown, it gives up after three retries.
def call(method, path, body=None, timeout=10):
    request = urllib.request.Request(
        URL + "/api/v1" + path, None if body is None else json.dumps(body).encode(),
        {"Authorization": f"Bearer {KEY}", "Content-Type": "application/json"}, method=method)
    attempt = 0
    while True:
        pause = min(0.2 * 2 ** attempt, 10) * random.uniform(0.5, 1)
        try:
            with urllib.request.urlopen(request, timeout=timeout) as response:
                return None if response.status == 204 else json.load(response)
        except urllib.error.HTTPError as error:
            if error.code != 429 and error.code < 500:
                raise
            after = error.headers.get("Retry-After", "")
            if after.isdecimal():                              # a proxy may send a date
                pause = max(pause, min(float(after), 60))
        except (OSError, ValueError, http.client.HTTPException):
            pass                                   # no complete response
        if stopping and attempt >= 3:
            raise Stop
        time.sleep(pause)
        attempt += 1


def handle(event):
    charged = event["amount"]
    time.sleep(event.get("seconds", 0))                                    # your code
    return {"id": event["id"], "charged": charged}


# Extends the lease while the work runs.
def extend(lease, ended):
    while not ended.wait(LEASE / 3):
        try:
            call("POST", f"/lease/{lease}/extend", {"seconds": LEASE})
        except Exception as error:
            print(error, file=sys.stderr)


def handle_all(lease, messages):
    ended = threading.Event()
    extender = threading.Thread(target=extend, args=(lease, ended))
    extender.start()
    items = []
    completed = {}      # each partition's last handled message; its ack covers the earlier ones
    held = {}           # each partition's first unhandled message; the later ones wait
    for message in messages:
        partition = message["partitionId"]
        if partition in held:
            continue
        ack = {"type": "ack", "transactionId": message["transactionId"], "leaseId": lease,
               "partitionId": partition, "consumerGroup": GROUP}
        if stopping:
            held[partition] = {**ack, "status": "retry"}
            continue
        try:
            items.append({
                "queue": RESULTS, "partition": message["partition"],
                "payload": handle(message["data"]),
                # a retry has the same id, and is deduplicated
                "transactionId": f"{lease}-{message['transactionId']}"})
            completed[partition] = {**ack, "status": "completed"}
        except Exception as error:
            held[partition] = {**ack, "status": "failed", "error": repr(error)}
    ended.set()
    extender.join()
    if completed:
        answer = call("POST", "/transaction", {
            "operations": [{"type": "push", "items": items}, *completed.values()],
            "requiredLeases": [lease]})
        # "duplicate": an earlier attempt succeeded, and its response was lost. Any other
        # reason means that nothing changed, and the messages are redelivered.
        if not answer["success"] and answer["reason"] != "duplicate":
            print(answer["error"], file=sys.stderr)
            return
    if held:
        call("POST", "/ack/batch", {
            "consumerGroup": GROUP, "acknowledgments": list(held.values())})


query = urllib.parse.urlencode({
    "consumerGroup": GROUP, "batch": 10, "partitions": 5, "wait": "true", "timeout": 20000,
    "leaseSeconds": LEASE})

try:
    while True:
        polling = True
        if stopping:
            break
        popped = call("GET", f"/pop/queue/{urllib.parse.quote(QUEUE, '')}?{query}", timeout=30)
        polling = False
        if popped:
            handle_all(popped["leaseId"], popped["messages"])
except Stop:
    pass
