"""client.py PORT CA REQUEST: sends one request over HTTP/3.

REQUEST is JSON with "headers" (pairs, the pseudo-headers first) and "body".
The response is printed as JSON. SIGUSR1 cancels the request as Firefox does,
and so does "cancel" from the start. When the server has confirmed that,
"cancelled" is printed. The connection then stays open until SIGTERM.
With "report_data", "data" is printed whenever a part of the body arrives.
"""

import asyncio
import json
import signal
import sys

from aioquic.asyncio import QuicConnectionProtocol, connect
from aioquic.h3.connection import H3_ALPN, ErrorCode, H3Connection
from aioquic.h3.events import DataReceived, HeadersReceived
from aioquic.quic.configuration import QuicConfiguration
from aioquic.quic.events import StreamReset


class Client(QuicConnectionProtocol):
    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        self.http = H3Connection(self._quic)
        self.response = {"body": ""}
        self.ended = asyncio.Event()

    def quic_event_received(self, event):
        if isinstance(event, StreamReset):
            print("cancelled", flush=True)
        for part in self.http.handle_event(event):
            if isinstance(part, HeadersReceived):
                self.response["status"] = int(dict(part.headers)[b":status"])
            elif isinstance(part, DataReceived):
                self.response["body"] += part.data.decode()
                if self.report_data:
                    print("data", flush=True)
            if part.stream_ended:
                self.ended.set()

    def send(self, headers, body=None, cancel=False, report_data=False):
        self.report_data = report_data
        self.stream = self._quic.get_next_available_stream_id()
        encoded = [(name.encode(), value.encode()) for name, value in headers]
        self.http.send_headers(self.stream, encoded, end_stream=body is None)
        if body is not None:
            self.http.send_data(self.stream, body.encode(), end_stream=True)
        if cancel:
            self.cancel()
        self.transmit()

    def cancel(self):
        # STOP_SENDING alone: nginx itself would notice a RESET_STREAM.
        self._quic.stop_stream(self.stream, ErrorCode.H3_REQUEST_CANCELLED)
        self.transmit()


async def main(port, ca, request):
    configuration = QuicConfiguration(
        alpn_protocols=H3_ALPN, cafile=ca, server_name="localhost",
        idle_timeout=600)

    async with connect("127.0.0.1", int(port), configuration=configuration,
                       create_protocol=Client) as client:
        loop = asyncio.get_running_loop()
        loop.add_signal_handler(signal.SIGUSR1, client.cancel)
        loop.add_signal_handler(signal.SIGTERM, client.ended.set)
        client.send(**json.loads(request))
        await client.ended.wait()
        print(json.dumps(client.response))


asyncio.run(main(*sys.argv[1:]))
