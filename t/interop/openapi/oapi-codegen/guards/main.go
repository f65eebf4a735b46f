// Usage: guards URL KEY PROJECT SUBSCRIPTION DEAD_LETTER RETRY. t/interop/openapi.t describes the steps.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"

	"interop/queues"
)

const org = "o"

var (
	api     *queues.ClientWithResponses
	ctx     = context.Background()
	project string
)

func main() {
	api = must(queues.NewClientWithResponses(os.Args[1], queues.WithRequestEditorFn(authorize)))
	project = os.Args[3]
	var none []queues.Uuid

	updated := must(api.UpdateQueueWithResponse(ctx, org, project, "work", queues.QueueSettings{VisibilityTimeoutSeconds: new(60)}))
	step("update", updated.StatusCode(), updated.JSON4XX, func() any { return updated.JSON200.VisibilityTimeoutSeconds })

	change := queues.SubscriptionSettings{Target: &queues.SubscriptionSettings_Target{TimeoutSeconds: new(50)}}
	changed := must(api.UpdateSubscriptionWithResponse(ctx, org, project, os.Args[4], change))
	step("target", changed.StatusCode(), changed.JSON4XX, func() any { return *changed.JSON200.Target.TimeoutSeconds })

	checkIn("check-in", "starting")
	checkIn("check-out", "stopped")

	run("run none", queues.RunNowRequest{MessageIds: &none})
	run("run one", queues.RunNowRequest{MessageIds: idList(os.Args[6])})
	run("run all", queues.RunNowRequest{})

	var selection queues.RedriveRequest
	check(selection.FromRedriveByIds(queues.RedriveByIds{MessageIds: none}))
	move("move none", selection)
	move("move one", queues.RedriveRequest{MessageIds: idList(os.Args[5])})
	move("move all", queues.RedriveRequest{})

	removed := must(api.UpdateQueueWithResponse(ctx, org, project, "work", queues.QueueSettings{RateLimit: nil}))
	step("removal", removed.StatusCode(), removed.JSON4XX, func() any { return removed.JSON200.RateLimit == nil })
}

func authorize(_ context.Context, request *http.Request) error {
	request.Header.Set("Authorization", "Bearer "+os.Args[2])
	return nil
}

func checkIn(name string, state queues.CheckInRequestState) {
	request := queues.CheckInRequest{WorkerId: "w", Name: "w", State: &state}
	response := must(api.CheckInWorkerWithResponse(ctx, org, project, "work", request))
	step(name, response.StatusCode(), response.JSON4XX, func() any { return response.JSON200.Listed })
}

func run(name string, request queues.RunNowRequest) {
	response := must(api.RunMessagesNowWithResponse(ctx, org, project, "work", request))
	step(name, response.StatusCode(), response.JSON4XX, func() any { return response.JSON200.Due })
}

func move(name string, request queues.RedriveRequest) {
	response := must(api.RedriveMessagesWithResponse(ctx, org, project, "dead", request))
	step(name, response.StatusCode(), response.JSON4XX, func() any { return response.JSON200.Moved })
}

func idList(text string) *[]queues.Uuid {
	var id queues.Uuid
	check(id.UnmarshalText([]byte(text)))
	return &[]queues.Uuid{id}
}

func step(name string, status int, failure *queues.Error, result func() any) {
	if failure != nil {
		fmt.Printf("%s: %d %s\n", name, status, failure.Error)
	} else {
		fmt.Printf("%s: %v\n", name, result())
	}
}

func must[T any](result T, err error) T {
	check(err)
	return result
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}
