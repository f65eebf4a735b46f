"""WSGI and ASGI endpoints that append each event id to the file $HANDLED."""

import os

HANDLED = os.open(os.environ["HANDLED"], os.O_WRONLY | os.O_APPEND | os.O_CREAT)


def wsgi(environ, start_response):
    environ["wsgi.input"].read()
    os.write(HANDLED, environ["HTTP_EZGH_MESSAGE_ID"].encode() + b"\n")
    start_response("204 No Content", [])
    return []


async def asgi(scope, receive, send):
    if scope["type"] != "http":
        return

    while (await receive()).get("more_body"):
        pass

    os.write(HANDLED, dict(scope["headers"])[b"ezgh-message-id"] + b"\n")
    await send({"type": "http.response.start", "status": 204})
    await send({"type": "http.response.body"})
