package main

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strings"
)

type object = map[string]any

type response struct {
	Messages            []struct{ Body, ReceiptHandle string }
	Results, AckResults []struct{ Ok bool }
	Counts              struct{ Visible, InFlight int }
}

type httpBroker struct{ client *http.Client }

func newHTTPBroker() *httpBroker {
	return &httpBroker{&http.Client{Transport: &http.Transport{
		MaxIdleConnsPerHost: 2000, DisableCompression: true, WriteBufferSize: 16384,
	}}}
}

func queueURL(i int) string { return *address + "/" + queueName(i) }

func (b *httpBroker) call(method, url string, body any) (result response) {
	var data []byte
	if body != nil {
		data = must(json.Marshal(body))
	}

	request := must(http.NewRequest(method, url, bytes.NewReader(data)))
	request.Header.Set("Authorization", "Bearer "+*apiKey)
	request.Header.Set("Content-Type", "application/json")

	reply := must(b.client.Do(request))
	defer reply.Body.Close()

	require(reply.StatusCode < 300, url, reply.Status)
	check(json.Unmarshal(must(io.ReadAll(reply.Body)), &result))

	for _, ack := range append(result.Results, result.AckResults...) {
		require(ack.Ok, "an ack was rejected")
	}
	return result
}

func (b *httpBroker) createQueue(name string) { b.call("POST", *address, object{"name": name}) }

func (b *httpBroker) newSender(messages *ledger) func() {
	return func() {
		for first, ok := messages.take(*batch); ok; first, ok = messages.take(*batch) {
			var list []object
			for i := range *batch {
				list = append(list, object{"body": string(messages.body(first + i))})
			}

			sent := b.call("POST", queueURL(first)+"/messages", object{"messages": list})
			require(len(sent.Messages) == *batch, "a message was not confirmed")
			messages.confirm(first, *batch)
		}
	}
}

// The last acks travel in long polls that never return, so nothing waits for them.
func (b *httpBroker) startConsumers(messages *ledger) func() {
	for i := range max(*consumers, *queues) {
		go b.consume(queueURL(i), messages)
	}
	return func() { <-messages.allReceived }
}

func (b *httpBroker) consume(queue string, messages *ledger) {
	origin, _, _ := strings.Cut(queue, "/v1/")
	var handles []string

	for {
		request := object{"maxMessages": *batch, "waitSeconds": 20}
		if handles != nil && *separate {
			b.call("POST", origin+"/v1/receipts/ack", object{"receiptHandles": handles})
		} else if handles != nil {
			request["ack"] = handles
		}

		handles = nil
		for _, message := range b.call("POST", queue+"/messages/receive", request).Messages {
			messages.receive([]byte(message.Body))
			handles = append(handles, message.ReceiptHandle)
		}
	}
}

func (b *httpBroker) stored() (count int) {
	for i := range *queues {
		counts := b.call("GET", queueURL(i), nil).Counts
		count += counts.Visible + counts.InFlight
	}
	return count
}
