// The SDK for Go with its defaults. t/interop/sqs_outage.t describes the output.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func main() {
	ctx := context.Background()
	settings, err := config.LoadDefaultConfig(ctx)
	if err != nil {
		panic(err)
	}
	client := sqs.NewFromConfig(settings)

	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		body, result, start := lines.Text(), "sent", time.Now()
		_, err := client.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: aws.String("jobs"), MessageBody: &body})
		if err != nil {
			result = "failed"
		}
		fmt.Println(body, result, time.Since(start).Milliseconds())
	}
}
