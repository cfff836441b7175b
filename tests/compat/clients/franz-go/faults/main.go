// franz-go's worker for tests/system/faults/real_clients.py.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func obey(client *kgo.Client, line string) error {
	switch line {
	case "begin":
		return client.BeginTransaction()
	case "commit":
		return client.EndTransaction(context.Background(), kgo.TryCommit)
	}
	var records []*kgo.Record
	for _, value := range strings.Fields(line) {
		records = append(records, kgo.StringRecord(value))
	}
	return client.ProduceSync(context.Background(), records...).FirstErr()
}

func main() {
	role, name, short := os.Args[2], os.Args[3], 200*time.Millisecond
	options := map[string][]kgo.Opt{
		"plain":         {kgo.DisableIdempotentWrite()},
		"transactional": {kgo.TransactionalID(name)},
		"classic": {
			kgo.ConsumerGroup(name), kgo.ConsumeTopics(name), kgo.Balancers(kgo.RangeBalancer()),
			kgo.HeartbeatInterval(short), kgo.AutoCommitInterval(short), kgo.FetchMaxWait(short),
			kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { fmt.Println("assigned") }),
		},
	}[role]
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(os.Args[1]), kgo.ClientID(name), kgo.DefaultProduceTopic(name),
		kgo.MetadataMinAge(short), kgo.ProducerBatchMaxBytes(512))...)
	if err != nil {
		log.Fatal(err)
	}
	for role == "classic" {
		client.PollFetches(context.Background()).EachRecord(func(record *kgo.Record) { fmt.Println(string(record.Value)) })
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		if err := obey(client, input.Text()); err != nil {
			fmt.Println("error", err)
		} else {
			fmt.Println("ok")
		}
	}
}
