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


def wsgi(environ, start_response):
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
