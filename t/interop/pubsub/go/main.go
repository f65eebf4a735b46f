// A worker with Google's client. t/interop/pubsub.t describes it, and adds the
// manual's settings as connect().
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"cloud.google.com/go/pubsub/v2"
	"cloud.google.com/go/pubsub/v2/apiv1/pubsubpb"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func job(name, key string, data []byte) *pubsub.Message {
	return &pubsub.Message{Data: data, OrderingKey: key, Attributes: map[string]string{"name": name}}
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

func handle(publisher *pubsub.Publisher, message *pubsub.Message) {
	ctx, name := context.Background(), message.Attributes["name"]
	fmt.Println("start", name)

	if strings.HasPrefix(name, "fail") {
		message.Nack()
		return
	}
	for strings.HasPrefix(name, "slow") && !exists(name) {
		time.Sleep(20 * time.Millisecond)
	}
	if next, ok := strings.CutPrefix(name, "relay-"); ok {
		must(publisher.Publish(ctx, job(next, "", message.Data)).Get(ctx))
	}

	fmt.Println("end", name, len(message.Data))
	message.Ack()
}

func main() {
	ctx := context.Background()
	client := must(connect(ctx))
	defer client.Close()

	topic := must(client.TopicAdminClient.CreateTopic(ctx, &pubsubpb.Topic{Name: "projects/shop/topics/jobs"}))
	must(client.SubscriptionAdminClient.CreateSubscription(ctx, &pubsubpb.Subscription{
		Name:                  "projects/shop/subscriptions/jobs",
		Topic:                 topic.Name,
		EnableMessageOrdering: true,
		DeadLetterPolicy:      &pubsubpb.DeadLetterPolicy{DeadLetterTopic: "projects/shop/topics/dead"},
	}))

	publisher := client.Publisher("jobs")
	publisher.EnableMessageOrdering = true
	for i := range 60 {
		key := fmt.Sprint("key", i%3)
		publisher.Publish(ctx, job(fmt.Sprint(key, "-", i), key, []byte("job")))
	}

	running, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(running, func() { fmt.Println("stopping") })

	err := client.Subscriber("jobs").Receive(running, func(_ context.Context, message *pubsub.Message) {
		handle(publisher, message)
	})
	if err != nil {
		log.Fatal(err)
	}
}
