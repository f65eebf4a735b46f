"""The client of t/compat/grpc.t."""

from pubsub import Client, Stream, action, run


def test_an_ack_on_the_release_frees_capacity():
    client = Client("GRPC_HOST")
    stream = Stream(client, "projects/shop/subscriptions/billing",
                    stream_ack_deadline_seconds=10, max_outstanding_messages=1)

    for data in [b"first", b"second"]:
        [received] = stream.take(1)
        assert received.message.data == data
        action("ack", received.ack_id)

    stream.close()
    client.call("Publish", topic="projects/shop/topics/orders",
                messages=[{"data": b"\xff"}])


run(globals())
