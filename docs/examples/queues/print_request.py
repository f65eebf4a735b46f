"""Prints one POST request and exits. Usage: print_request.py PORT

With SIGNING_SECRET in the environment, it also verifies EZGH-Signature.
"""

import base64
import hmac
import os
import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

SECRET = os.environ.get("SIGNING_SECRET")


def is_signed(secret: str, header: str, body: bytes) -> bool:
    first, *signatures = header.split(",")
    timestamp = first.removeprefix("t=")
    key = base64.urlsafe_b64decode(secret.removeprefix("whsec_") + "=")
    mac = hmac.new(key, f"{timestamp}.".encode() + body, "sha256").hexdigest()
    return (any(hmac.compare_digest(f"v1={mac}".encode(), signature.encode())
                for signature in signatures)
            and abs(time.time() - int(timestamp)) <= 300)


class Printer(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        sys.stdout.write(f"{self.headers}{body.decode()}\n")
        if SECRET is not None:
            signature = self.headers.get("EZGH-Signature", "")
            if not is_signed(SECRET, signature, body):
                self.send_error(401)
                sys.exit("The signature is wrong or has expired.")
            print("The signature is valid.")
        self.send_response(204)
        self.end_headers()


if SECRET is not None and not SECRET.startswith("whsec_"):
    sys.exit("SIGNING_SECRET must start with whsec_. "
             "Only a new subscription or a rotation returns it.")

HTTPServer(("127.0.0.1", int(sys.argv[1])), Printer).handle_request()
