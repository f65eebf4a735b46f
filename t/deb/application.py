"""The application of t/deb/site, which uses the main Redis and SQLite."""

import sqlite3
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import redis

cache = redis.Redis()


def commit(statement, *values):
    database = sqlite3.connect("/var/lib/shop.db", timeout=60)
    with closing(database), database:
        # By default, a power cut can undo the last commit.
        database.execute("PRAGMA synchronous = EXTRA")
        database.execute(statement, values)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/visit":
            commit("INSERT INTO visits VALUES (?)", cache.incr("visits"))

        self.respond(b"the shop\n")

    def do_POST(self):
        origin = f"{self.headers['X-Forwarded-Proto']}://{self.headers['Host']}"
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()

        commit("INSERT INTO webhooks VALUES (?, ?, ?)",
               origin + self.path, self.headers["Stripe-Signature"], body)
        self.respond(b"")

    def respond(self, body):
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_request(self, *arguments):
        pass


ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer(("127.0.0.1", 3000), Handler).serve_forever()
