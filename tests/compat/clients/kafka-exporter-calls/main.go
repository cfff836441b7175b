// This is not kafka_exporter. It makes the requests of one scrape of kafka_exporter 1.9.0 with default options, through the same
// version of sarama. ../monitors/watch.sh describes the arguments and the report.
package main

import (
	"errors"
	"fmt"
	"log"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/IBM/sarama"
)

const partitions = 3

type scrape struct {
	client sarama.Client
	topic  string

	leaders      [partitions]int32
	inSync       [partitions]int
	starts, ends [partitions]int64
	owners       [partitions]string
	lags         map[string][partitions]int64 // by group
}

func (s *scrape) readPartition(p int32) error {
	leader, err := s.client.Leader(s.topic, p)
	if err != nil {
		return err
	}
	inSync, errInSync := s.client.InSyncReplicas(s.topic, p)
	end, errEnd := s.client.GetOffset(s.topic, p, sarama.OffsetNewest)
	start, errStart := s.client.GetOffset(s.topic, p, sarama.OffsetOldest)
	s.leaders[p], s.inSync[p], s.starts[p], s.ends[p] = leader.ID(), len(inSync), start, end
	return errors.Join(errInSync, errEnd, errStart)
}

// The exporter looks up no coordinators. It asks each broker for its groups, with version 0 of ListGroups and DescribeGroups.
func (s *scrape) readGroups(broker *sarama.Broker) error {
	if err := broker.Open(s.client.Config()); err != nil && !errors.Is(err, sarama.ErrAlreadyConnected) {
		return err
	}
	defer broker.Close()
	listed, err := broker.ListGroups(&sarama.ListGroupsRequest{})
	if err != nil {
		return err
	}
	described, err := broker.DescribeGroups(&sarama.DescribeGroupsRequest{Groups: slices.Collect(maps.Keys(listed.Groups))})
	if err != nil {
		return err
	}
	for _, group := range described.Groups {
		if err := errors.Join(s.readLags(broker, group.GroupId), s.readOwners(group)); err != nil {
			return err
		}
	}
	return nil
}

func (s *scrape) readLags(broker *sarama.Broker, group string) error {
	request := &sarama.OffsetFetchRequest{Version: 4, ConsumerGroup: group}
	for p := range int32(partitions) {
		request.AddPartition(s.topic, p)
	}
	response, err := broker.FetchOffset(request)
	if err != nil {
		return err
	}
	lags := [partitions]int64{-1, -1, -1}
	for p, block := range response.Blocks[s.topic] {
		lags[p] = s.ends[p] - block.Offset
	}
	s.lags[group] = lags
	return nil
}

func (s *scrape) readOwners(group *sarama.GroupDescription) error {
	if group.GroupId != s.topic+"-reader" {
		return nil
	}
	for _, member := range group.Members {
		assignment, err := member.GetMemberAssignment()
		if err != nil || assignment == nil {
			return err
		}
		for _, p := range assignment.Topics[s.topic] {
			s.owners[p] = member.ClientId
		}
	}
	return nil
}

func report(client sarama.Client, topic string) error {
	s := scrape{client: client, topic: topic, lags: map[string][partitions]int64{}}
	if err := client.RefreshMetadata(); err != nil {
		return err
	}
	for p := range int32(partitions) {
		if err := s.readPartition(p); err != nil {
			return err
		}
	}
	for _, broker := range client.Brokers() {
		if err := s.readGroups(broker); err != nil {
			return err
		}
	}
	fmt.Printf("brokers=%d leaders=%v in_sync=%v starts=%v ends=%v lags=%v reader_lags=%v owners=%v\n",
		len(client.Brokers()), s.leaders, s.inSync, s.starts, s.ends, s.lags[topic+"-idle"], s.lags[topic+"-reader"], s.owners)
	return nil
}

func main() {
	config := sarama.NewConfig()
	config.Version = sarama.V2_0_0_0
	config.Metadata.AllowAutoTopicCreation = false
	client, err := sarama.NewClient(strings.Split(os.Args[1], ","), config)
	if err != nil {
		log.Fatal(err)
	}
	for range time.Tick(500 * time.Millisecond) {
		if err := report(client, os.Args[2]); err != nil {
			log.Print(err)
		}
	}
}
