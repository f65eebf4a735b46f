// The main paths of AWS's SDK for Go, which verifies the digests of bodies.
package main

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func same(got, expected any) {
	if !reflect.DeepEqual(got, expected) {
		panic(fmt.Sprintf("got %.200v, expected %.200v", got, expected))
	}
}

func fails[E error](_ any, err error) {
	var expected E
	if !errors.As(err, &expected) {
		panic(fmt.Sprintf("got %v, expected %T", err, expected))
	}
}

func main() {
	ctx := context.Background()
	client := sqs.NewFromConfig(must(config.LoadDefaultConfig(ctx)))

	url := must(client.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: aws.String("go")})).QueueUrl
	pages := sqs.NewListQueuesPaginator(client, &sqs.ListQueuesInput{QueueNamePrefix: aws.String("go")})
	same(must(pages.NextPage(ctx)).QueueUrls, []string{*url})
	same(pages.HasMorePages(), false)

	body := strings.Repeat("<é\"\r\n😀\u2028>", 70000)
	attributes := map[string]types.MessageAttributeValue{
		"bytes":  {DataType: aws.String("Binary"), BinaryValue: []byte{0, 255}},
		"number": {DataType: aws.String("Number.int"), StringValue: aws.String("-7")},
	}
	sent := must(client.SendMessageBatch(ctx, &sqs.SendMessageBatchInput{
		QueueUrl: url,
		Entries: []types.SendMessageBatchRequestEntry{
			{Id: aws.String("good"), MessageBody: &body, MessageAttributes: attributes},
			{Id: aws.String("bad"), MessageBody: aws.String("\x00")},
		},
	}))
	same(*sent.Failed[0].Code, "InvalidMessageContents")

	receive := func() types.Message {
		return must(client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{
			QueueUrl: url, WaitTimeSeconds: 20, MessageAttributeNames: []string{"All"},
			MessageSystemAttributeNames: []types.MessageSystemAttributeName{"All"},
		})).Messages[0]
	}
	message := receive()
	same(*message.Body, body)
	same(message.MessageAttributes, attributes)

	must(client.ChangeMessageVisibility(ctx, &sqs.ChangeMessageVisibilityInput{
		QueueUrl: url, ReceiptHandle: message.ReceiptHandle, VisibilityTimeout: 0,
	}))
	message = receive()
	same(message.Attributes["ApproximateReceiveCount"], "2")

	released := must(client.ChangeMessageVisibilityBatch(ctx, &sqs.ChangeMessageVisibilityBatchInput{
		QueueUrl: url,
		Entries: []types.ChangeMessageVisibilityBatchRequestEntry{
			{Id: aws.String("a"), ReceiptHandle: message.ReceiptHandle, VisibilityTimeout: 0},
		},
	}))
	same(len(released.Successful), 1)

	deleted := must(client.DeleteMessageBatch(ctx, &sqs.DeleteMessageBatchInput{
		QueueUrl: url,
		Entries:  []types.DeleteMessageBatchRequestEntry{{Id: aws.String("a"), ReceiptHandle: receive().ReceiptHandle}},
	}))
	same(len(deleted.Successful), 1)

	fails[*types.ReceiptHandleIsInvalid](client.DeleteMessage(ctx,
		&sqs.DeleteMessageInput{QueueUrl: url, ReceiptHandle: aws.String("x")}))
	fails[*types.QueueNameExists](client.CreateQueue(ctx,
		&sqs.CreateQueueInput{QueueName: aws.String("go"), Attributes: map[string]string{"DelaySeconds": "1"}}))
	must(client.DeleteQueue(ctx, &sqs.DeleteQueueInput{QueueUrl: url}))
	fails[*types.QueueDoesNotExist](client.PurgeQueue(ctx, &sqs.PurgeQueueInput{QueueUrl: url}))
}
