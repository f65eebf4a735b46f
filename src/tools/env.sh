# shellcheck shell=bash disable=SC2034,SC2155
#
# Sets up a shell for the guides, which source a copy of this file: . run/env

export QUEUES_URL=http://127.0.0.1:8080 QUEUES_PROJECT=acme/shop QUEUES_KEY=$(cat run/key)

P=$QUEUES_URL/v1/organizations/acme/projects/shop
R=$QUEUES_URL/v1/receipts

api() { curl -sS -H "Authorization: Bearer $QUEUES_KEY" -H 'Content-Type: application/json' "$@" && echo; }
take() { api "$P/queues/$1/messages/receive" -d '{"waitSeconds": 20}' | jq -r '.messages[0].receiptHandle'; }
