// Usage: flows URL KEY PROJECT ENDPOINT. Prints the transcript that t/interop/openapi.t expects.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"

	queues "github.com/GIT_USER_ID/GIT_REPO_ID"
)

const org = "o"

var (
	api     *queues.DefaultAPIService
	ctx     context.Context
	project string
)

func main() {
	config := queues.NewConfiguration()
	config.Servers = queues.ServerConfigurations{{URL: os.Args[1]}}
	api = queues.NewAPIClient(config).DefaultAPI
	ctx = context.WithValue(context.Background(), queues.ContextAccessToken, os.Args[2])
	project = os.Args[3]

	runJob()
	manageMessages()
	subscribe(os.Args[4])

	var failure *queues.GenericOpenAPIError
	if _, response, err := api.GetQueue(ctx, org, project, "missing").Execute(); errors.As(err, &failure) {
		fmt.Println("error", response.StatusCode, failure.Model().(queues.Error).Error)
	}
}

func runJob() {
	settings := queues.NewCreateQueueRequest("jobs")
	settings.SetFinishedRetentionSeconds(600)
	settings.SetFinishedBodies(true)
	fmt.Println("created", must(api.CreateQueue(ctx, org, project).CreateQueueRequest(*settings).Execute()).Name)

	first := queues.NewOutgoingMessage("first")
	first.SetAttributes(map[string]string{"type": "mail"})
	first.SetDelaySeconds(1)
	id := send(queues.OutgoingMessageAsSendRequest(first))

	message := must(api.ReceiveMessages(ctx, org, project, "jobs").
		ReceiveRequest(queues.ReceiveRequest{WaitSeconds: queues.PtrInt32(20)}).Execute()).Messages[0]
	fmt.Println("received", message.Body, message.Attributes["type"], message.ReceiveCount)

	entries := []queues.VisibilityRequestEntriesInner{
		{ReceiptHandle: message.ReceiptHandle, VisibilityTimeoutSeconds: queues.PtrInt32(600)},
	}
	fmt.Println("extended", must(api.ChangeMessageVisibility(ctx).
		VisibilityRequest(queues.VisibilityRequest{Entries: entries}).Execute()).Results[0].GetOk())
	fmt.Println("running", must(api.GetMessage(ctx, org, project, "jobs", id).Execute()).Message.GetState())

	results := must(api.AcknowledgeMessages(ctx).
		AckRequest(queues.AckRequest{ReceiptHandles: []string{message.ReceiptHandle, "x"}}).Execute()).Results
	fmt.Println("acknowledged", results[0].GetOk(), results[1].GetError())
	fmt.Println("finished", must(api.GetMessage(ctx, org, project, "jobs", id).Execute()).FinishedJob.GetState())
}

func manageMessages() {
	id := send(queues.MessageBatchAsSendRequest(queues.NewMessageBatch([]queues.OutgoingMessage{
		{Body: "a"}, {Body: "b", Key: queues.PtrString("k")}, {Body: "c"},
	})))
	fmt.Println("peeked", len(must(api.PeekMessages(ctx, org, project, "jobs").Execute()).Messages))

	remove := api.DeleteMessages(ctx, org, project, "jobs").DeleteMessagesRequest
	fmt.Println("deleted",
		must(remove(queues.DeleteMessagesRequest{MessageIds: []string{id}}).Execute()).Deleted,
		must(remove(queues.DeleteMessagesRequest{Keys: []string{"k"}}).Execute()).Deleted)

	must(api.CreateQueue(ctx, org, project).CreateQueueRequest(queues.CreateQueueRequest{Name: "hooks"}).Execute())
	all := queues.RedriveAllAsRedriveRequest(&queues.RedriveAll{DestinationQueueId: queues.PtrString("hooks")})
	fmt.Println("moved", must(api.RedriveMessages(ctx, org, project, "jobs").RedriveRequest(all).Execute()).Moved)
	fmt.Println("empty", len(must(api.ReceiveMessages(ctx, org, project, "jobs").Execute()).Messages))
	fmt.Println("paused", must(api.PauseQueue(ctx, org, project, "jobs").Execute()).State,
		must(api.GetQueue(ctx, org, project, "jobs").Execute()).Problems[0].Code)
}

func subscribe(endpoint string) {
	target := queues.SubscriptionSettingsTarget{Url: &endpoint}
	target.SetHeaders(map[string]string{"X-Token": "t"})
	created := must(api.CreateSubscription(ctx, org, project).
		CreateSubscriptionRequest(queues.CreateSubscriptionRequest{QueueId: "hooks", Target: &target}).Execute())
	fmt.Println("subscribed", created.State)

	change := queues.SubscriptionSettings{Target: &queues.SubscriptionSettingsTarget{TimeoutSeconds: queues.PtrInt32(50)}}
	updated := must(api.UpdateSubscription(ctx, org, project, created.Subscription).SubscriptionSettings(change).Execute())
	fmt.Println("updated", updated.Target.GetTimeoutSeconds(), updated.Target.HeaderNames)

	rotated := must(api.RotateSubscriptionSecret(ctx, org, project, created.Subscription).Execute())
	fmt.Println("rotated", strings.HasPrefix(rotated.GetSigningSecret(), "whsec_"))
	fmt.Println("listed", len(must(api.ListQueues(ctx, org, project).View("full").Execute()).Queues))
}

func send(request queues.SendRequest) string {
	return must(api.SendMessages(ctx, org, project, "jobs").SendRequest(request).Execute()).Messages[0].MessageId
}

func must[T any](result T, response *http.Response, err error) T {
	if err != nil && response != nil {
		body, _ := io.ReadAll(response.Body)
		log.Panicf("%v: %s", err, body)
	} else if err != nil {
		log.Panic(err)
	}
	return result
}
