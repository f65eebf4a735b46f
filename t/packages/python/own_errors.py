"""The worker's own errors have no traceback, unlike those of a handler.

docs/examples/telemetry.py needs that. These are the errors that were raised.
"""

import unittest
from unittest import mock

from helpers import WithQueue, main, until
from ngx_queues import QueuesError, _http
from ngx_queues._children import Child


def succeed(job):
    pass


class OwnErrors(WithQueue, unittest.TestCase):
    def test_a_job_that_is_too_deep_for_pickle(self):
        self.send()
        with mock.patch.object(Child, "start", side_effect=RecursionError):
            self.start(succeed)
            [error] = until(lambda: self.errors)
        self.assertEqual((type(error), error.__traceback__),
                         (RecursionError, None))

    def test_a_rejected_report(self):
        def finish(exchange):
            response = original(exchange)
            if "results" in response:
                raise QueuesError("denied", 403)
            return response

        original = _http.Exchange.finish
        self.send()
        with mock.patch.object(_http.Exchange, "finish", finish):
            self.start(int)  # it fails, so no receive carries its report
            until(lambda: len(self.errors) == 2)
        self.assertEqual(
            [(type(each), bool(each.__traceback__)) for each in self.errors],
            [(TypeError, True), (QueuesError, False)])


if __name__ == "__main__":
    main()
