"""Unary calls and streams. Streams use one node, and most calls another."""

import itertools
import re
import time

import grpc
from pubsub import Client, Stream, action, detail, fails, run

node = Client("TLS_HOST", tls=True)
other = Client("OTHER_HOST")
numbers = itertools.count()


class Fixture:
    def __init__(self, **settings):
        self.id = f"case{next(numbers)}"
        self.topic = "projects/shop/topics/" + self.id
        self.name = "projects/shop/subscriptions/" + self.id
        other.call("CreateTopic", name=self.topic)
        other.call("CreateSubscription", name=self.name, topic=self.topic,
                   ack_deadline_seconds=600, **settings)

    def publish(self, count, data=b"x", **fields):
        other.call("Publish", topic=self.topic,
                   messages=[{"data": data, **fields}] * count)

    def call(self, method, **fields):
        return other.call(method, subscription=self.name, **fields)

    def pull(self):
        return self.call("Pull", max_messages=1000,
                         return_immediately=True).received_messages

    def ack(self, received):
        self.call("Acknowledge", ack_ids=ids(received))

    def modify(self, received, seconds):
        self.call("ModifyAckDeadline", ack_ids=ids(received),
                  ack_deadline_seconds=seconds)

    def stream(self, client=node, **fields):
        return Stream(client, self.name, **fields)


def ids(received):
    return [message.ack_id for message in received]


class Expiring(Fixture):
    """Two messages on a stream. Their leases end while the other cases run."""

    def __init__(self, limit=0, **settings):
        super().__init__(dead_letter_policy={
            "dead_letter_topic": dead.topic}, **settings)
        self.publish(2, ordering_key="key")
        self.open = self.stream(
            stream_ack_deadline_seconds=10, timeout=170, protocol_version=1,
            max_outstanding_messages=limit)
        self.held = self.next()

    def next(self):
        return next(self.open.responses(1)).received_messages


dead = Fixture()
acking, extending, nacking = Expiring(), Expiring(), Expiring()
acking.ack(acking.held)
extending.modify(extending.held, 600)
nacking.modify(nacking.held[:1], 0)
nacking.ack([nacking.held[1], *nacking.next()])

beating = Expiring(1)
beating.open.send()

frozen = [Expiring(limit, enable_message_ordering=ordered)
          for limit in [0, 2, 1000] for ordered in [False, True]]


def test_messages_arrive_byte_for_byte():
    case = Fixture()
    text = '\0"\\\n é😀'
    sent = [{"data": (bytes(range(256)) * 70)[:size],
             "attributes": {text: text, "empty": ""}, "ordering_key": text}
            for size in [0, 1, 2, 3, 4, 127, 128, 16383, 16384]]
    sent.append({"data": b"", "ordering_key": "", "attributes": {
        f"{index:0256}": "v" * 1024 for index in range(100)}})

    for compression in grpc.Compression:
        published = node.call("Publish", compression=compression,
                              topic=case.topic, messages=sent)
        messages = [received.message for received in case.pull()]

        assert sent == [
            {"data": message.data, "attributes": dict(message.attributes),
             "ordering_key": message.ordering_key} for message in messages]
        assert [item.message_id for item in messages] == published.message_ids


def test_responses_stay_below_4_MiB():
    case = Fixture()
    case.publish(1, b"a" * 2000000)
    case.publish(1, b"b" * 3000000)

    assert [len(case.pull()) for _ in range(3)] == [1, 1, 0]


def test_size_limits_apply_to_protobuf_bytes():
    case = Fixture()
    case.publish(1, b"x" * 9000000)
    case.call("DeleteSubscription")

    fails("INVALID_ARGUMENT", "10,000,000", case.publish, 1, b"x" * 10000001)
    fails("INVALID_ARGUMENT", "payload size", case.publish, 2, b"x" * 6000000)
    case.publish(1000, attributes={str(key): "v" for key in range(100)})


def test_a_waiting_pull_returns_before_its_deadline():
    assert not Fixture().call("Pull", timeout=1.5, max_messages=1).ByteSize()


def test_errors_carry_text_and_details():
    error = fails("INVALID_ARGUMENT", "empty", Fixture().publish, 1, b"")
    violation = detail(error, "BadRequest").field_violations[0]
    assert violation.field == "messages[0].data"

    for name in ["", "é 100%\n", "projects/shop/subscriptions/abc"]:
        fails("INVALID_ARGUMENT", f"(name={name})", node.call, "GetTopic",
              topic=name)

    fails("INVALID_ARGUMENT", "name", node.call, "UpdateTopic")
    fails("INVALID_ARGUMENT", "not supported", Fixture,
          bigquery_config={"table": "table"})
    fails("INVALID_ARGUMENT", "duration", Fixture,
          message_retention_duration={"seconds": 700, "nanos": -1})
    fails("INVALID_ARGUMENT", "(ack_id=\\u)", Fixture().call, "Acknowledge",
          ack_ids=["\\u", ""])
    fails("INVALID_ARGUMENT", "0 to 600", Fixture().modify, [], -1)
    fails("UNIMPLEMENTED", "SchemaService", node.call, "ListSchemas")


def test_the_server_names_a_subscription_or_snapshot():
    topic = "projects/unnamed/topics/orders"
    other.call("CreateTopic", name=topic)
    subscriptions = [other.call("CreateSubscription", topic=topic,
                                labels={"a": "b"}) for _ in range(2)]
    snapshots = [other.call("CreateSnapshot", labels={"a": "b"},
                            subscription=subscriptions[0].name)
                 for _ in range(2)]

    for kind, created in [("subscription", subscriptions),
                          ("snapshot", snapshots)]:
        assert created[0].name != created[1].name

        for item in created:
            assert re.fullmatch(
                f"projects/unnamed/{kind}s/{kind}-[0-9a-f-]{{36}}", item.name)
            assert (item.topic, dict(item.labels)) == (topic, {"a": "b"})
            assert node.call("Get" + kind.title(), **{kind: item.name}) == item


def test_a_name_is_chosen_only_from_a_valid_source():
    topic = Fixture().topic

    fails("INVALID_ARGUMENT", "(name=)", node.call, "CreateTopic")
    fails("INVALID_ARGUMENT", "(name=)", node.call, "UpdateSubscription",
          subscription={"topic": topic}, update_mask={"paths": ["labels"]})
    fails("INVALID_ARGUMENT", "'topic': it is required", node.call,
          "CreateSubscription")
    fails("INVALID_ARGUMENT", "'subscription': it is required", node.call,
          "CreateSnapshot")
    fails("INVALID_ARGUMENT", f"(name={topic})", node.call, "CreateSnapshot",
          subscription=topic)
    fails("NOT_FOUND", "(resource=none)", node.call, "CreateSubscription",
          topic="projects/shop/topics/none")


def test_permissions_apply_to_a_chosen_name():
    case = Fixture()

    for method, source in [("CreateSubscription", {"topic": case.topic}),
                           ("CreateSnapshot", {"subscription": case.name})]:
        fails("PERMISSION_DENIED", "", Client("TLS_HOST", "cases", True).call,
              method, **source)
        created = Client("TLS_HOST", "chosen", True).call(method, **source)
        assert created.topic == case.topic


def test_credentials_and_permissions():
    case = Fixture()
    limited = Client("OTHER_HOST", key="limited")

    for client, code in [(Client("OTHER_HOST", key="wrong"), "UNAUTHENTICATED"),
                         (limited, "PERMISSION_DENIED")]:
        fails(code, "", client.call, "GetTopic", topic=case.topic)
        case.stream(client).ends(code)

    Stream(limited, "projects/shop/subscriptions/mine").ends("NOT_FOUND")
    case.stream(Client("OTHER_HOST", key=action("token", 3))).ends(
        "UNAVAILABLE", "token has expired")


def test_rate_limits():
    case = Fixture()
    client = Client("LIMITED_HOST")
    case.stream(client).close()

    case.stream(client).ends("UNAVAILABLE", "rate limit")
    fails("RESOURCE_EXHAUSTED", "rate limit", client.call, "GetTopic",
          topic=case.topic)


def test_acks_nacks_and_expiry_on_another_node_free_capacity():
    for ordered in [False, True]:
        case = Fixture(enable_message_ordering=ordered,
                       retry_policy={"minimum_backoff": {"seconds": 600}})
        stream = case.stream(max_outstanding_messages=5)
        other.call("Publish", topic=case.topic, messages=[
            {"data": b"x", "ordering_key": str(key)} for key in range(30)])

        case.ack(stream.take(5))
        held = stream.take(5)
        case.ack(held[:2])
        stream.take(2)
        case.ack(held[:2])
        case.modify(held[2:], 300)
        stream.take(0)
        case.modify(held[2:3], 0)
        stream.take(1)
        case.modify(held[3:4], 1)
        stream.take(1)
        action("rest_ack", case.id, held[4].ack_id)
        stream.take(1)
        stream.close()

        assert len(case.pull()) == 15, "leases outlive their stream"


def test_the_message_that_crosses_the_byte_limit_is_sent():
    case = Fixture()
    case.publish(10, b"x" * 1000)
    stream = case.stream(max_outstanding_bytes=2500)

    case.ack(stream.take(3)[:1])
    stream.take(1)
    stream.close()


def test_a_large_message_does_not_shrink_later_ordered_responses():
    case = Fixture(enable_message_ordering=True)
    case.publish(1, b"x" * 600000, ordering_key="large")
    case.ack(case.pull())

    for key in "ab":
        case.publish(30, ordering_key=key)

    case.publish(3, b"x" * 600000, ordering_key="c")
    stream = case.stream()

    assert len(next(stream.responses(1)).received_messages) == 61
    stream.close()


def test_coalesced_single_pulls_keep_their_streams_apart():
    case = Fixture()
    case.publish(32)
    streams = [case.stream(max_outstanding_messages=1) for _ in range(8)]

    # One ack wakes all streams, so they pull at the same time.
    for _ in range(4):
        case.ack([next(stream.responses(1)).received_messages[0]
                  for stream in streams])

    for stream in streams:
        stream.close()


def test_a_limit_above_one_lease_check():
    case = Fixture()

    for _ in range(3):
        case.publish(1000)

    stream = case.stream(max_outstanding_messages=2500)
    case.ack(stream.take(2500)[::50])
    stream.take(50)
    stream.close()


def test_a_seek_frees_capacity():
    case = Fixture()
    case.publish(2)
    stream = case.stream(max_outstanding_messages=1)
    stream.take(1)

    case.call("Seek", time={"seconds": 1})
    stream.take(1)
    stream.close()


def test_requests_on_the_stream_are_confirmed_and_counted():
    case = Fixture(enable_exactly_once_delivery=True)
    case.publish(3)
    before = int(action("acknowledged"))
    stream = case.stream()
    held = ids(stream.take(3))

    stream.send(ack_ids=held[:1], modify_deadline_ack_ids=held[:2],
                modify_deadline_seconds=[300, 600])
    acked, stale, extended = stream.responses(3)

    assert acked.acknowledge_confirmation.ack_ids == held[:1]
    assert stale.modify_ack_deadline_confirmation.invalid_ack_ids == held[:1]
    assert extended.modify_ack_deadline_confirmation.ack_ids == held[1:2]
    assert int(action("acknowledged")) == before + 1
    stream.close()


def test_exactly_once_errors_list_all_ids_or_none():
    case = Fixture(enable_exactly_once_delivery=True)
    case.publish(100)
    held = case.pull()
    case.ack(held[1:])

    error = fails("INVALID_ARGUMENT", "", case.ack, held[:41])
    assert dict(detail(error, "ErrorInfo").metadata) == dict.fromkeys(
        ids(held[1:41]), "PERMANENT_FAILURE_INVALID_ACK_ID")

    error = fails("INVALID_ARGUMENT", "", case.ack, held[1:51])
    assert dict(detail(error, "ErrorInfo").metadata) == dict.fromkeys(
        ids(held[1:51]), "PERMANENT_FAILURE")

    for count in range(40, 60):
        error = fails("INVALID_ARGUMENT", "", case.modify, held[:count], 9)
        listed = detail(error, "ErrorInfo")
        assert (len(listed.metadata) == count if listed
                else f"{count} IDs failed" in error.details())

    error = fails("INVALID_ARGUMENT", "100 IDs failed", case.ack, held)
    assert detail(error, "ErrorInfo") is None


def test_exactly_once_acks_are_confirmed_in_order():
    case = Fixture(enable_exactly_once_delivery=True,
                   enable_message_ordering=True)
    case.publish(100, ordering_key="key")
    stream = case.stream()
    held = stream.take(100)

    stream.send(ack_ids=ids([held[0], held[2]]))
    confirmation = next(stream.responses(1)).acknowledge_confirmation
    assert confirmation.ack_ids == ids(held[:1])
    assert confirmation.unordered_ack_ids == ids(held[2:3])

    error = fails("INVALID_ARGUMENT", "out of order", case.ack, held[2:43])
    assert dict(detail(error, "ErrorInfo").metadata) == dict.fromkeys(
        ids(held[2:43]), "TRANSIENT_FAILURE_UNORDERED_ACK_ID")

    fails("ABORTED", "98 IDs failed", case.ack, held[2:])
    case.ack(held[1:2])
    case.ack(held[2:])
    stream.take(0)
    stream.close()


def test_early_acks_free_capacity_and_return_after_a_nack():
    case = Fixture(enable_message_ordering=True)
    case.publish(4, ordering_key="key")
    stream = case.stream(max_outstanding_messages=4)
    held = stream.take(4)
    case.publish(5)

    stream.send(ack_ids=ids(held[:1] + held[2:]))
    case.ack(stream.take(3))
    case.ack(stream.take(2))
    stream.send(modify_deadline_ack_ids=ids(held[1:2]),
                modify_deadline_seconds=[0])
    again = []

    while len(again) < 3:
        received = next(stream.responses(1)).received_messages
        case.ack(received)
        again += [item.message for item in received]

    assert again == [item.message for item in held[1:]]
    stream.close()


def test_heartbeats_carry_the_properties():
    case = Fixture(enable_exactly_once_delivery=True,
                   enable_message_ordering=True)
    stream, silent = case.stream(), case.stream(protocol_version=0)
    silent.send()
    silent.requests.put(None)
    properties = next(stream.call).subscription_properties

    assert properties.exactly_once_delivery_enabled
    assert properties.message_ordering_enabled
    stream.close()
    assert not list(silent.call)


def test_invalid_stream_requests():
    case = Fixture()
    case.stream(stream_ack_deadline_seconds=0).ends("INVALID_ARGUMENT")

    for fields in [{"stream_ack_deadline_seconds": 9}, {"ack_ids": ["x"]},
                   {"max_outstanding_bytes": 1}, {"protocol_version": 1},
                   {"modify_deadline_seconds": [1]}]:
        stream = case.stream()
        stream.send(**fields)
        stream.ends("INVALID_ARGUMENT")


def test_full_and_idle_streams_end_with_their_subscription():
    for method, code in [("DeleteSubscription", "NOT_FOUND"),
                         ("DetachSubscription", "FAILED_PRECONDITION")]:
        case = Fixture()
        case.publish(1)
        streams = [case.stream(max_outstanding_messages=1) for _ in range(4)]
        case.call(method)

        for stream in streams:
            stream.ends(code)


def test_a_silent_client_uses_up_one_delivery_attempt():
    for case in frozen:
        fails("UNAVAILABLE", "sent nothing", case.next)
        assert [item.delivery_attempt for item in case.pull()] == [2, 2]


def test_a_heartbeat_keeps_a_stream_open_when_its_deadline_expires():
    assert beating.next()[0].message == beating.held[0].message
    beating.open.call.cancel()


def test_unary_calls_keep_a_stream_open():
    for case in [acking, extending, nacking]:
        case.publish(1, b"later")
        assert [item.message.data for item in case.next()] == [b"later"]
        case.open.close()


# This takes every mailbox, so it must follow the cases with Expiring streams.
def test_a_stream_survives_a_clash_of_tags():
    case = Fixture()
    case.publish(5)
    stream = case.stream(max_outstanding_messages=2)
    held = stream.take(2)
    assert int(action("take_mailboxes")) > 0

    for message in held:
        case.ack([message])
        stream.take(1)

    stream.close()


def test_waiting_streams_do_not_poll_and_end_on_reload():
    case = Fixture()
    case.publish(20)
    streams = [case.stream(max_outstanding_messages=1) for _ in range(40)]
    streams[-1].take(0)

    before = int(action("redis_calls"))
    time.sleep(2)
    assert int(action("redis_calls")) - before < 15, "only maintenance runs"

    action("reload")

    for stream in streams:
        stream.ends("UNAVAILABLE", "reloading")


def test_streams_end_when_Redis_is_lost():
    case = Fixture()
    streams = [case.stream(other) for _ in range(2)]
    action("stop_redis")

    for stream in streams:
        stream.ends("UNAVAILABLE", "Redis")


run(globals())
