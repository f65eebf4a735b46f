package main

import (
	"bytes"
	"fmt"
	"math/rand"
	"os"
	"slices"
	"strconv"
	"sync/atomic"
	"time"
)

const (
	bodyStart = `{"id":"`
	idDigits  = 8
	fieldSize = len(`"field_00":"0123456789abcdef",`)
	variants  = 4096
)

// A ledger creates the messages, and checks those that arrive.
type ledger struct {
	start           time.Time
	fields          []byte
	documents       [][]byte
	sentAt, latency []atomic.Int64
	sendTime        []atomic.Int64
	next, received  atomic.Int64
	allReceived     chan struct{}
}

func newLedger() *ledger {
	l := &ledger{
		sentAt:      make([]atomic.Int64, *total),
		latency:     make([]atomic.Int64, *total),
		sendTime:    make([]atomic.Int64, *total),
		allReceived: make(chan struct{}),
	}

	if *documents != "" {
		l.documents = bytes.Split(bytes.TrimSpace(must(os.ReadFile(*documents))), []byte("\n"))
	}

	random := rand.New(rand.NewSource(1))
	for i := range variants + *size/fieldSize {
		l.fields = fmt.Appendf(l.fields, `"field_%02d":"%016x",`, i%100, random.Uint64())
	}
	return l
}

// body returns a JSON document, by default of short fields, which differs for each id.
func (l *ledger) body(id int) []byte {
	body := fmt.Appendf(make([]byte, 0, *size), `%s%0*d",`, bodyStart, idDigits, id)
	if l.documents != nil {
		return append(body, l.documents[id%len(l.documents)][len("{"):]...)
	}

	free := *size - len(body) - len(`"end":""}`)
	body = append(body, l.fields[id%variants*fieldSize:][:free-free%fieldSize]...)
	return fmt.Appendf(body, `"end":"%*s"}`, free%fieldSize, "")
}

// take returns the first of the next count ids, when it is due.
func (l *ledger) take(count int) (first int, ok bool) {
	first = int(l.next.Add(int64(count))) - count
	if first >= *total {
		return 0, false
	}
	if *rate > 0 {
		time.Sleep(time.Until(l.start.Add(time.Duration(first) * time.Second / time.Duration(*rate))))
	}
	for i := range count {
		l.sentAt[first+i].Store(int64(time.Since(l.start)))
	}
	return first, true
}

func (l *ledger) confirm(first, count int) {
	for id := first; id < first+count; id++ {
		l.sendTime[id].Store(int64(time.Since(l.start)) - l.sentAt[id].Load())
	}
}

func (l *ledger) receive(body []byte) {
	id := must(strconv.Atoi(string(body[len(bodyStart):][:idDigits])))
	latency := int64(time.Since(l.start)) - l.sentAt[id].Load()

	require(l.latency[id].Swap(latency) == 0, "a message arrived twice")
	require(bytes.Equal(body, l.body(id)), "a body has changed")

	if int(l.received.Add(1)) == *total {
		close(l.allReceived)
	}
}

func percentileMilliseconds(percent int, times []atomic.Int64) float64 {
	var sorted []int64
	for i := range times {
		sorted = append(sorted, times[i].Load())
	}
	slices.Sort(sorted)
	return time.Duration(sorted[len(sorted)*percent/100]).Seconds() * 1000
}
