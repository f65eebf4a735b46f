// Usage: verify PORT SECRETS_FILE. For each delivery, prints which of the secrets verify it.
package main

import (
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"strings"

	webhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

func main() {
	listener := must(net.Listen("tcp", "127.0.0.1:"+os.Args[1]))
	fmt.Println("listening")

	log.Fatal(http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := must(io.ReadAll(r.Body))
		var verdicts []string

		for _, secret := range strings.Fields(string(must(os.ReadFile(os.Args[2])))) {
			if must(webhooks.NewWebhook(secret)).Verify(body, r.Header) == nil {
				verdicts = append(verdicts, "valid")
			} else {
				verdicts = append(verdicts, "rejected")
			}
		}
		fmt.Println(strings.Join(verdicts, " "))
		w.WriteHeader(http.StatusNoContent)
	})))
}

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}
