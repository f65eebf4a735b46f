CREATE TABLE queues_outbox (
    queue   text NOT NULL CHECK (queue ~ '^[A-Za-z0-9_-]{1,80}([.]fifo)?$'),
    name    text NOT NULL CHECK (name <> ''),
    -- Unlike jsonb, json keeps the text as it is.
    data    json NOT NULL DEFAULT 'null'
            CONSTRAINT data_is_at_most_1_mib
            CHECK (octet_length(data::text) <= 1048576),
    -- Further fields of the send. delaySeconds starts when the relay sends it.
    options jsonb NOT NULL DEFAULT '{}'
            CONSTRAINT options_are_an_object_without_body
            CHECK (jsonb_typeof(options) = 'object' AND options->'body' IS NULL),

    -- The Idempotency-Key. A sequence would repeat its ids in another database,
    -- and the broker would drop those jobs as duplicates.
    id         uuid PRIMARY KEY DEFAULT gen_random_uuid(),
    created_at timestamptz NOT NULL DEFAULT clock_timestamp(),

    -- The relay updates these columns.
    state   text NOT NULL DEFAULT 'new'
            CHECK (state IN ('new', 'unconfirmed', 'rejected')),
    send_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    error   text
);
CREATE INDEX ON queues_outbox (state, send_at);
