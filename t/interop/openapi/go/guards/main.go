// Usage: guards URL KEY PROJECT SUBSCRIPTION DEAD_LETTER RETRY. t/interop/openapi.t describes the steps.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"

	queues "github.com/GIT_USER_ID/GIT_REPO_ID"
)

const org = "o"

func main() {
	config := queues.NewConfiguration()
	config.Servers = queues.ServerConfigurations{{URL: os.Args[1]}}
	api := queues.NewAPIClient(config).DefaultAPI
	ctx := context.WithValue(context.Background(), queues.ContextAccessToken, os.Args[2])
	project := os.Args[3]
	var none []string

	update := api.UpdateQueue(ctx, org, project, "work").QueueSettings
	queue, response, err := update(queues.QueueSettings{VisibilityTimeoutSeconds: queues.PtrInt32(60)}).Execute()
	step("update", queue.GetVisibilityTimeoutSeconds(), response, err)

	change := queues.SubscriptionSettings{Target: &queues.SubscriptionSettingsTarget{TimeoutSeconds: queues.PtrInt32(50)}}
	subscription, response, err := api.UpdateSubscription(ctx, org, project, os.Args[4]).SubscriptionSettings(change).Execute()
	target := subscription.GetTarget()
	step("target", target.GetTimeoutSeconds(), response, err)

	checkIn := func(name, state string) {
		result, response, err := api.CheckInWorker(ctx, org, project, "work").
			CheckInRequest(queues.CheckInRequest{WorkerId: "w", Name: "w", State: &state}).Execute()
		step(name, result.GetListed(), response, err)
	}
	checkIn("check-in", "starting")
	checkIn("check-out", "stopped")

	run := func(name string, request queues.RunNowRequest) {
		result, response, err := api.RunMessagesNow(ctx, org, project, "work").RunNowRequest(request).Execute()
		step(name, result.GetDue(), response, err)
	}
	run("run none", queues.RunNowRequest{RunNowByIds: queues.NewRunNowByIds(none)})
	run("run one", queues.RunNowRequest{RunNowByIds: queues.NewRunNowByIds(os.Args[6:7])})
	run("run all", queues.RunNowRequest{RunNowAll: queues.NewRunNowAll()})

	move := func(name string, request queues.RedriveRequest) {
		result, response, err := api.RedriveMessages(ctx, org, project, "dead").RedriveRequest(request).Execute()
		step(name, result.GetMoved(), response, err)
	}
	move("move none", queues.RedriveRequest{RedriveByIds: queues.NewRedriveByIds(none)})
	move("move one", queues.RedriveRequest{RedriveByIds: queues.NewRedriveByIds(os.Args[5:6])})
	move("move all", queues.RedriveRequest{RedriveAll: queues.NewRedriveAll()})

	var removal queues.QueueSettings
	removal.SetRateLimitNil()
	queue, response, err = update(removal).Execute()
	step("removal", queue != nil && queue.RateLimit.Get() == nil, response, err)
}

func step(name string, result any, response *http.Response, err error) {
	var failure *queues.GenericOpenAPIError
	if errors.As(err, &failure) {
		result = fmt.Sprint(response.StatusCode, " ", failure.Model().(queues.Error).Error)
	} else if err != nil {
		log.Panic(err)
	}
	fmt.Printf("%s: %v\n", name, result)
}
