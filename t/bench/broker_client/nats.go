package main

import (
	"context"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const consumerName = "workers"

// A queue is a work-queue stream with one durable consumer, which all connections pull from.
type natsBroker struct{ management jetstream.JetStream }

func newNATSBroker() *natsBroker {
	require(*window == 1 && *batch == 1, "-window and -batch must be 1 for NATS")
	return &natsBroker{connectNATS()}
}

// With many senders and a slow disk, a confirmation can take longer than the default timeout.
func connectNATS() jetstream.JetStream {
	return must(jetstream.New(must(nats.Connect(*address)), jetstream.WithDefaultTimeout(time.Minute)))
}

func (b *natsBroker) createQueue(name string) {
	stream := must(b.management.CreateStream(context.Background(), jetstream.StreamConfig{
		Name: name, Retention: jetstream.WorkQueuePolicy, Storage: jetstream.FileStorage,
	}))
	must(stream.CreateConsumer(context.Background(), jetstream.ConsumerConfig{
		Durable: consumerName, AckPolicy: jetstream.AckExplicitPolicy,
	}))
}

func (b *natsBroker) newSender(messages *ledger) func() {
	connection := connectNATS()

	return func() {
		for id, ok := messages.take(1); ok; id, ok = messages.take(1) {
			must(connection.Publish(context.Background(), queueName(id), messages.body(id)))
			messages.confirm(id, 1)
		}
	}
}

func (b *natsBroker) startConsumers(messages *ledger) func() {
	for i := range max(*consumers, *queues) {
		consumer := must(connectNATS().Consumer(context.Background(), queueName(i), consumerName))

		must(consumer.Consume(func(message jetstream.Msg) {
			messages.receive(message.Data())
			check(message.Ack())
		}, jetstream.PullMaxMessages(prefetch)))
	}

	// Each ack costs NATS a sync, so it can be far behind with them when the last message arrives.
	return func() {
		<-messages.allReceived
		for b.stored() > 0 {
			time.Sleep(time.Millisecond)
		}
	}
}

func (b *natsBroker) stored() (count int) {
	for i := range *queues {
		count += int(must(b.management.Stream(context.Background(), queueName(i))).CachedInfo().State.Msgs)
	}
	return count
}
