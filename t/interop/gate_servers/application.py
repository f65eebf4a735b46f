"""A WSGI application with the routes of application.mjs."""

import os
import time

DIR = os.environ["DIR"]


def await_release():
    while not os.path.exists(f"{DIR}/release"):
        time.sleep(0.05)


def events():
    yield b"data: first\n\n"
    await_release()


def webhook():
    is_first = not os.path.exists(f"{DIR}/attempts")
    with open(f"{DIR}/attempts", "a") as attempts:
        attempts.write("+")
    yield b"working"
    if is_first:
        os._exit(1)


def wsgi(environ, start_response):
    if environ["PATH_INFO"] == "/webhooks":
        environ["wsgi.input"].read()
        start_response("200 OK", [])
        return webhook()

    if environ["PATH_INFO"] == "/events":
        start_response("200 OK", [("Content-Type", "text/event-stream"),
                                  ("X-Accel-Buffering", "no")])
        return events()

    if environ["PATH_INFO"] == "/work":
        with open(f"{DIR}/started", "a") as started:
            started.write("+")
        await_release()

    start_response("200 OK", [])
    return [b"done"]
