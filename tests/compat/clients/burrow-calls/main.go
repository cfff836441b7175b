// This is not Burrow. It makes the requests of Burrow 1.9.5 with default options, through the same version of sarama: it asks the
// leaders for their end offsets, and learns about groups only from the records of __consumer_offsets.
// ../monitors/watch.sh describes the arguments and the report.
package main

import (
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
)

const (
	partitions   = 3
	offsetsTopic = "__consumer_offsets"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func followOffsetsTopic(client sarama.Client) <-chan *sarama.ConsumerMessage {
	records := make(chan *sarama.ConsumerMessage)
	consumer := must(sarama.NewConsumerFromClient(client))
	for _, p := range must(client.Partitions(offsetsTopic)) {
		partition := must(consumer.ConsumePartition(offsetsTopic, p, sarama.OffsetOldest))
		go func() {
			for record := range partition.Messages() {
				records <- record
			}
		}()
	}
	return records
}

func endOffset(client sarama.Client, topic string, p int32) (int64, error) {
	leader, err := client.Leader(topic, p)
	if err != nil {
		return 0, err
	}
	request := &sarama.OffsetRequest{Version: 4}
	request.AddBlock(topic, p, sarama.OffsetNewest, 1)
	response, err := leader.GetAvailableOffsets(request)
	if err != nil {
		leader.Close()
		return 0, err
	}
	block := response.GetBlock(topic, p)
	if block.Err != sarama.ErrNoError {
		return 0, block.Err
	}
	return block.Offsets[0], nil
}

func report(client sarama.Client, g *groups) error {
	if err := client.RefreshMetadata(); err != nil {
		return err
	}
	var ends, idleLags, readerLags [partitions]int64
	for p := range int32(partitions) {
		end, err := endOffset(client, g.topic, p)
		if err != nil {
			return err
		}
		ends[p], idleLags[p], readerLags[p] = end, end-g.offsets[place{g.topic + "-idle", p}], end-g.offsets[place{g.topic + "-reader", p}]
	}
	fmt.Printf("ends=%v logged_lags=%v reader_lags=%v owners=%v\n", ends, idleLags, readerLags, g.owners)
	return nil
}

func connect() sarama.Client {
	config := sarama.NewConfig()
	config.Version = sarama.V2_8_0_0
	return must(sarama.NewClient(strings.Split(os.Args[1], ","), config))
}

func main() {
	client := connect() // Burrow has two clients, too. On one connection, ListOffsets would wait behind Fetch.
	g := &groups{topic: os.Args[2], offsets: map[place]int64{}}
	records, ticks := followOffsetsTopic(connect()), time.Tick(500*time.Millisecond)
	for {
		select {
		case record := <-records:
			g.apply(record.Key, record.Value)
		case <-ticks:
			if err := report(client, g); err != nil {
				log.Print(err)
			}
		}
	}
}
