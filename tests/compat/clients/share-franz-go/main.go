// The worker of ../share/driver.py with franz-go.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var statuses = map[string]kgo.AckStatus{"accept": kgo.AckAccept, "release": kgo.AckRelease, "reject": kgo.AckReject}

type worker struct {
	client *kgo.Client
	held   []*kgo.Record

	mutex    sync.Mutex
	failures []string // since the last flush
}

func (w *worker) onAcknowledged(_ *kgo.Client, results kgo.ShareAckResults) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	for _, result := range results {
		if result.Err != nil {
			w.failures = append(w.failures, fmt.Sprintf("%d:%s", result.Partition, strings.ReplaceAll(result.Err.Error(), " ", "_")))
		}
	}
}

func (w *worker) poll() (words []string) {
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	fetches := w.client.PollFetches(ctx)
	fetches.EachError(func(_ string, _ int32, err error) {
		if !errors.Is(err, context.DeadlineExceeded) {
			log.Fatal(err)
		}
	})
	w.held = fetches.Records()
	for _, r := range w.held {
		words = append(words, fmt.Sprintf("%d:%d:%d:%s", r.Partition, r.Offset, r.DeliveryCount(), r.Value))
	}
	return words
}

func (w *worker) flush() (failures []string) {
	if err := w.client.FlushAcks(context.Background()); err != nil {
		log.Fatal(err)
	}
	w.mutex.Lock()
	defer w.mutex.Unlock()
	failures, w.failures = w.failures, nil
	return failures
}

func (w *worker) answer(words []string) []string {
	switch words[0] {
	case "poll":
		return w.poll()
	case "renew":
		w.client.MarkAcks(kgo.AckRenew, w.held...)
	default:
		for i, r := range w.held {
			r.Ack(statuses[words[i+1]])
		}
	}
	return w.flush()
}

func main() {
	w := &worker{}
	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(os.Getenv("BOOTSTRAP"), ",")...), kgo.ShareGroup(os.Args[1]), kgo.ConsumeTopics(os.Args[2]),
		kgo.ShareAckCallback(w.onAcknowledged), kgo.FetchMaxWait(500 * time.Millisecond),
	}
	if limit, _ := strconv.Atoi(os.Args[3]); limit > 0 {
		options = append(options, kgo.ShareMaxRecords(int32(limit)), kgo.ShareMaxRecordsStrict())
	}
	var err error
	if w.client, err = kgo.NewClient(options...); err != nil {
		log.Fatal(err)
	}
	defer w.client.Close()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		fmt.Println(strings.Join(w.answer(strings.Fields(lines.Text())), " "))
	}
}
