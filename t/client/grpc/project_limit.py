"""The client of t/pubsub/grpc_project_limit.t."""

import grpc
from pubsub import Client, run


def assert_rejected(method, **fields):
    try:
        Client("GRPC_HOST").call(method, **fields)
    except grpc.RpcError as error:
        assert error.code() == grpc.StatusCode.RESOURCE_EXHAUSTED, error
        assert "queues_project_limit" in error.details(), error
    else:
        raise AssertionError(method + " succeeded")


def test_a_publish_above_the_limit():
    assert_rejected("Publish", topic="projects/shop/topics/orders",
                    messages=[{"data": b"x" * 1000000}])


def test_one_topic_too_many():
    assert_rejected("CreateTopic", name="projects/shop/topics/third")


run(globals())
