module verify

go 1.23

require github.com/standard-webhooks/standard-webhooks/libraries v1.4.2
