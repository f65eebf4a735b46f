// A sender and a worker. t/interop/sqs.t describes their commands, and adds
// newClient() from the manual.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

var client = newClient()

func queueURL(name string) *string {
	found, err := client.GetQueueUrl(context.Background(), &sqs.GetQueueUrlInput{QueueName: &name})
	if err != nil {
		log.Fatal(err)
	}
	return found.QueueUrl
}

func send() {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		queue, job, _ := strings.Cut(lines.Text(), " ")
		input := &sqs.SendMessageInput{QueueUrl: queueURL(queue), MessageBody: &job}
		if strings.HasSuffix(queue, ".fifo") {
			input.MessageGroupId = aws.String(job[:1])
			input.MessageDeduplicationId = &job
		}
		if _, err := client.SendMessage(context.Background(), input); err != nil {
			log.Fatal(err)
		}
	}
}

func run(job string) error {
	fmt.Println("started", job)
	if strings.HasPrefix(job, "fail") {
		return errors.New(job)
	}
	for strings.HasPrefix(job, "hold") && os.Remove(job) != nil {
		time.Sleep(50 * time.Millisecond)
	}
	fmt.Println("finished", job)
	return nil
}

func work(running context.Context, url *string) {
	for running.Err() == nil {
		received, err := client.ReceiveMessage(running, &sqs.ReceiveMessageInput{QueueUrl: url, WaitTimeSeconds: 20})
		if err != nil {
			log.Print(err)
			continue
		}
		for _, message := range received.Messages {
			if err = run(*message.Body); err == nil {
				_, err = client.DeleteMessage(context.Background(),
					&sqs.DeleteMessageInput{QueueUrl: url, ReceiptHandle: message.ReceiptHandle})
			}
			if err != nil {
				log.Print(err)
			}
		}
	}
}

func main() {
	if os.Args[1] == "send" {
		send()
		return
	}

	running, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	var workers sync.WaitGroup
	for _, queue := range []string{"jobs", "jobs.fifo"} {
		workers.Go(func() { work(running, queueURL(queue)) })
	}
	<-running.Done()
	log.Print("stopping")
	workers.Wait()
}
