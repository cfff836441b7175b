// sarama's worker for tests/system/faults/real_clients.py.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
)

type member struct{}

func (member) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (member) Setup(sarama.ConsumerGroupSession) error {
	fmt.Println("assigned")
	return nil
}

func (member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for record := range claim.Messages() {
		fmt.Println(string(record.Value))
		session.MarkMessage(record, "")
	}
	return nil
}

func consume(config *sarama.Config, name string) {
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Interval = 100 * time.Millisecond
	config.Consumer.Group.Heartbeat.Interval = 500 * time.Millisecond
	config.Consumer.Retry.Backoff = 100 * time.Millisecond
	group, err := sarama.NewConsumerGroup(os.Args[1:2], name, config)
	if err != nil {
		log.Fatal(err)
	}
	for {
		log.Print(group.Consume(context.Background(), []string{name}, member{}))
	}
}

func obey(producer sarama.SyncProducer, name, line string) error {
	switch line {
	case "begin":
		return producer.BeginTxn()
	case "commit":
		return producer.CommitTxn()
	}
	var records []*sarama.ProducerMessage
	for _, value := range strings.Fields(line) {
		records = append(records, &sarama.ProducerMessage{Topic: name, Value: sarama.StringEncoder(value)})
	}
	return producer.SendMessages(records)
}

func produce(config *sarama.Config, role, name string) {
	config.Net.MaxOpenRequests = 1
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Retry.Max = 50
	config.Producer.Idempotent = role != "plain"
	if role == "transactional" {
		config.Producer.Transaction.ID = name
	}
	producer, err := sarama.NewSyncProducer(os.Args[1:2], config)
	if err != nil {
		log.Fatal(err)
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		if err := obey(producer, name, input.Text()); err != nil {
			fmt.Println("error", err)
		} else {
			fmt.Println("ok")
		}
	}
}

func main() {
	role, name, config := os.Args[2], os.Args[3], sarama.NewConfig()
	sarama.Logger = log.Default()
	config.Version = sarama.MaxVersion
	config.ClientID = name
	if role == "classic" {
		consume(config, name)
	} else {
		produce(config, role, name)
	}
}
