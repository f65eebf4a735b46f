"""A stand-in for Sentry's server, on loopback."""

import http.server
import json
import threading
import time
import zlib


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if self.headers["Content-Encoding"] == "gzip":
            body = zlib.decompress(body, 16 + zlib.MAX_WBITS)
        _, *lines = body.splitlines()
        for header, item in zip(lines[::2], lines[1::2]):
            if json.loads(header)["type"] == "event":
                self.server.events.append(
                    {**json.loads(item), "connection": self})
        self.server.may_respond.wait()
        time.sleep(0.05)  # as over a network, later events wait in the SDK
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *arguments):
        pass


class SentryServer(http.server.ThreadingHTTPServer):
    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.events = []
        self.may_respond = threading.Event()
        self.may_respond.set()
        self.dsn = f"http://key@127.0.0.1:{self.server_port}/1"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *arguments):
        """A killed child resets its connection."""
