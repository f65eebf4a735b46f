"""Each request sends a job, and responds with its result. See forks.t."""

from ngx_queues import Queue

queue = Queue("q", finished_retention_seconds=600)
queue.configure()  # leaves a connection open before uWSGI forks


def application(environ, start_response):
    sent = queue.send("job", {"result": environ["PATH_INFO"]})
    body = queue.result(sent["message_id"]).encode()
    start_response("200 OK", [("Content-Length", str(len(body))),
                              ("Connection", "close")])
    return [body]
