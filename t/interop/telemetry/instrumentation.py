"""Sets up both libraries on import, as an application does.

Sentry reads SENTRY_DSN. Spans go to the file SPANS, but only at a flush.
"""

import multiprocessing
import os

import sentry_sdk
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider, export

import telemetry

MODE = os.environ["PYTHON_MODE"]

hooks = {**telemetry.hooks,
         "cleanup_seconds": int(os.environ.get("CLEANUP_SECONDS", 20))}

if MODE == "serve":
    del hooks["lifespan"]
else:
    multiprocessing.set_start_method(MODE, force=True)

sentry_sdk.init(before_send=lambda event, hint: {**event, "pid": os.getpid()},
                shutdown_timeout=20)

if "SPANS" in os.environ:
    provider = TracerProvider()
    provider.add_span_processor(export.BatchSpanProcessor(
        export.ConsoleSpanExporter(
            out=open(os.environ["SPANS"], "a"),
            formatter=lambda span: span.to_json(indent=None) + "\n"),
        schedule_delay_millis=3_600_000))
    trace.set_tracer_provider(provider)
