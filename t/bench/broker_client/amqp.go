package main

import (
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

type amqpBroker struct {
	connections []*amqp.Connection
	management  *amqp.Channel
}

// connect returns the only channel of a new connection.
func (b *amqpBroker) connect() *amqp.Channel {
	connection := must(amqp.DialConfig(*address, amqp.Config{Heartbeat: time.Minute}))
	b.connections = append(b.connections, connection)
	return must(connection.Channel())
}

func (b *amqpBroker) createQueue(name string) {
	if b.management == nil {
		b.management = b.connect()
	}
	must(b.management.QueueDeclare(name, true, false, false, false, amqp.Table{"x-queue-type": "quorum"}))
}

func (b *amqpBroker) newSender(messages *ledger) func() {
	channel := b.connect()
	check(channel.Confirm(false))
	confirmations := channel.NotifyPublish(make(chan amqp.Confirmation, *window))

	var unconfirmed []int
	awaitAllBut := func(count int) {
		for ; len(unconfirmed) > count; unconfirmed = unconfirmed[1:] {
			require((<-confirmations).Ack, "a message was not confirmed")
			messages.confirm(unconfirmed[0], 1)
		}
	}

	return func() {
		for id, ok := messages.take(1); ok; id, ok = messages.take(1) {
			check(channel.Publish("", queueName(id), false, false,
				amqp.Publishing{DeliveryMode: amqp.Persistent, Body: messages.body(id)}))
			unconfirmed = append(unconfirmed, id)
			awaitAllBut(*window - 1)
		}
		awaitAllBut(0)
	}
}

func (b *amqpBroker) startConsumers(messages *ledger) func() {
	var channels []*amqp.Channel
	for range *consumers {
		channel := b.connect()
		check(channel.Qos(prefetch, 0, false))
		channels = append(channels, channel)
	}

	var consuming sync.WaitGroup
	for i := range max(*consumers, *queues) {
		deliveries := must(channels[i%*consumers].Consume(queueName(i), "", false, false, false, false, nil))
		consuming.Go(func() { consumeDeliveries(deliveries, messages) })
	}
	return consuming.Wait
}

func consumeDeliveries(deliveries <-chan amqp.Delivery, messages *ledger) {
	var last amqp.Delivery

	for unacknowledged := 0; ; {
		select {
		case last = <-deliveries:
			messages.receive(last.Body)
			if unacknowledged++; unacknowledged == *batch {
				check(last.Ack(*batch > 1))
				unacknowledged = 0
			}
		case <-messages.allReceived:
			if unacknowledged > 0 {
				check(last.Ack(true))
			}
			return
		}
	}
}

// Closing the connections returns unacknowledged messages to their queues.
func (b *amqpBroker) stored() (count int) {
	for _, connection := range b.connections {
		check(connection.Close())
	}
	b.connections = nil
	time.Sleep(100 * time.Millisecond)

	channel := b.connect()
	for i := range *queues {
		count += must(channel.QueueDeclarePassive(queueName(i), true, false, false, false, nil)).Messages
	}
	return count
}
