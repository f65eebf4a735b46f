// Command broker_client is the load generator of BrokerClient.pm, for ngx_queues, RabbitMQ and NATS.
//
// Before and after a run, it prints a line of JSON and waits for a byte, so that its
// parent can read the CPU time. It fails unless each message arrives once and intact.
package main

import (
	"encoding/json"
	"flag"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

var (
	address   = flag.String("url", "", "an amqp:// or nats:// URL, or the http:// URL of a project's queues")
	apiKey    = flag.String("key", "", "API key, for HTTP")
	prefix    = flag.String("name", "q", "start of the queue names")
	create    = flag.Bool("create", false, "only create the queues")
	queues    = flag.Int("queues", 1, "number of queues, used in rotation")
	total     = flag.Int("messages", 0, "number of messages")
	size      = flag.Int("size", 200, "bytes per body")
	documents = flag.String("documents", "", "file with a JSON object per line, which replace the bodies of -size")
	rate      = flag.Int("rate", 0, "messages per second; 0 is unlimited")
	senders   = flag.Int("senders", 16, "sending connections")
	consumers = flag.Int("consumers", 16, "consuming connections; HTTP has at least one per queue")
	batch     = flag.Int("batch", 1, "messages per HTTP request, or per AMQP ack")
	window    = flag.Int("window", 1, "unconfirmed messages per AMQP sender")
	separate  = flag.Bool("separate-acks", false, "HTTP acks have their own request")
)

// Unacknowledged messages per consumer, over AMQP and NATS
const prefetch = 300

type broker interface {
	createQueue(name string)
	// newSender returns a function that sends until all messages are confirmed.
	newSender(messages *ledger) func()
	// startConsumers returns a function that waits for their last acks.
	startConsumers(messages *ledger) func()
	// stored counts the messages that no consumer has acknowledged.
	stored() int
}

func main() {
	flag.Parse()
	time.AfterFunc(10*time.Minute, func() { log.Fatal("timed out") })

	server := newBroker()

	if *create {
		for i := range *queues {
			server.createQueue(queueName(i))
		}
		return
	}

	measure(server)

	expected := 0
	if *consumers == 0 {
		expected = *total
	}
	for deadline := time.Now().Add(time.Minute); server.stored() != expected; {
		require(time.Now().Before(deadline), "the queues have a wrong number of messages")
		time.Sleep(100 * time.Millisecond)
	}
}

func newBroker() broker {
	switch scheme, _, _ := strings.Cut(*address, ":"); scheme {
	case "amqp":
		return &amqpBroker{}
	case "nats":
		return newNATSBroker()
	default:
		return newHTTPBroker()
	}
}

func measure(server broker) {
	messages := newLedger()

	var sends []func()
	for range *senders {
		sends = append(sends, server.newSender(messages))
	}

	awaitAcks := func() {}
	if *consumers > 0 {
		awaitAcks = server.startConsumers(messages)

		// Lets the first long polls reach Redis before the measurement.
		time.Sleep(time.Duration(50+*queues/2) * time.Millisecond)
	}

	report(nil)
	messages.start = time.Now()

	var sending sync.WaitGroup
	for _, send := range sends {
		sending.Go(send)
	}
	sending.Wait()
	awaitAcks()

	report(map[string]float64{
		"rate":         float64(*total) / time.Since(messages.start).Seconds(),
		"p50":          percentileMilliseconds(50, messages.latency),
		"send":         percentileMilliseconds(50, messages.sendTime),
		"fastest_send": percentileMilliseconds(0, messages.sendTime),
	})
}

func report(figures map[string]float64) {
	check(json.NewEncoder(os.Stdout).Encode(figures))
	must(os.Stdin.Read(make([]byte, 1)))
}

func queueName(i int) string { return *prefix + strconv.Itoa(i%*queues) }

func require(ok bool, reason ...any) {
	if !ok {
		log.Fatalln(reason...)
	}
}

func check(err error) { require(err == nil, err) }

func must[T any](value T, err error) T {
	check(err)
	return value
}
