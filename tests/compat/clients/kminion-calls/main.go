// This is not kminion. It makes the requests of one scrape of kminion 2.3.5, through the same version of franz-go. It finds lags in both
// of kminion's ways: with OffsetFetch, and in the records of __consumer_offsets. kminion's end-to-end probe, which is off by default,
// is left out. ../monitors/watch.sh describes the arguments and the report.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

const partitions = 3

type offsets [partitions]int64

// scrape collects the facts about one topic. As in kminion, the requests ask about all topics and all groups.
type scrape struct {
	client *kgo.Client
	topic  string

	topics         []string
	brokers        int
	leaders        [partitions]int32
	inSync, copies [partitions]int
	starts, ends   offsets
	commits        map[string]offsets // by group
	owners         [partitions]string
	retention      string
}

func (s *scrape) readMetadata(ctx context.Context) error {
	response, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, s.client)
	if err != nil {
		return err
	}
	s.brokers = len(response.Brokers)
	for _, topic := range response.Topics {
		s.topics = append(s.topics, *topic.Topic)
		if *topic.Topic == s.topic {
			for _, p := range topic.Partitions {
				s.leaders[p.Partition], s.inSync[p.Partition] = p.Leader, len(p.ISR)
			}
		}
	}
	return nil
}

func (s *scrape) readOffsets(ctx context.Context) error {
	admin := kadm.NewClient(s.client)
	starts, errStarts := admin.ListStartOffsets(ctx)
	ends, errEnds := admin.ListEndOffsets(ctx)
	for p := range int32(partitions) {
		s.starts[p], s.ends[p] = starts[s.topic][p].Offset, ends[s.topic][p].Offset
	}
	return errors.Join(errStarts, errEnds)
}

func (s *scrape) readConfigs(ctx context.Context) error {
	request := kmsg.NewPtrDescribeConfigsRequest()
	for _, topic := range s.topics {
		request.Resources = append(request.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic})
	}
	response, err := request.RequestWith(ctx, s.client)
	if err != nil {
		return err
	}
	for _, resource := range response.Resources {
		for _, config := range resource.Configs {
			if resource.ResourceName == s.topic && config.Name == "retention.ms" {
				s.retention = *config.Value
			}
		}
	}
	return nil
}

func (s *scrape) readLogDirs(ctx context.Context) error {
	for _, shard := range s.client.RequestSharded(ctx, kmsg.NewPtrDescribeLogDirsRequest()) {
		if shard.Err != nil {
			return shard.Err
		}
		for _, dir := range shard.Resp.(*kmsg.DescribeLogDirsResponse).Dirs {
			for _, topic := range dir.Topics {
				for _, p := range topic.Partitions {
					if topic.Topic == s.topic && p.Size > 0 {
						s.copies[p.Partition]++
					}
				}
			}
		}
	}
	return nil
}

func (s *scrape) readGroups(ctx context.Context) error {
	listed, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, s.client)
	if err != nil {
		return err
	}
	request := kmsg.NewPtrDescribeGroupsRequest()
	for _, group := range listed.Groups {
		request.Groups = append(request.Groups, group.Group)
	}
	described, err := request.RequestWith(ctx, s.client)
	if err != nil {
		return err
	}
	for _, group := range described.Groups {
		if err := errors.Join(s.readCommits(ctx, group.Group), s.readOwners(group)); err != nil {
			return err
		}
	}
	return nil
}

func (s *scrape) readCommits(ctx context.Context, group string) error {
	response, err := (&kmsg.OffsetFetchRequest{Group: group}).RequestWith(ctx, s.client)
	if err != nil {
		return err
	}
	var commits offsets
	for _, topic := range response.Topics {
		if topic.Topic == s.topic {
			for _, p := range topic.Partitions {
				commits[p.Partition] = p.Offset
			}
		}
	}
	s.commits[group] = commits
	return kerr.ErrorForCode(response.ErrorCode)
}

func (s *scrape) readOwners(group kmsg.DescribeGroupsResponseGroup) error {
	if group.Group != s.topic+"-reader" {
		return nil
	}
	for _, member := range group.Members {
		var assignment kmsg.ConsumerMemberAssignment
		if err := assignment.ReadFrom(member.MemberAssignment); err != nil {
			return err
		}
		for _, topic := range assignment.Topics {
			for _, p := range topic.Partitions {
				s.owners[p] = member.ClientID
			}
		}
	}
	return nil
}

func (s *scrape) lags(commits offsets) (lags offsets) {
	for p := range lags {
		lags[p] = s.ends[p] - commits[p]
	}
	return lags
}

func report(client *kgo.Client, topic string, logged offsets) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	s := scrape{client: client, topic: topic, commits: map[string]offsets{}}
	if err := errors.Join(s.readMetadata(ctx), s.readOffsets(ctx), s.readConfigs(ctx), s.readLogDirs(ctx), s.readGroups(ctx)); err != nil {
		return err
	}
	fmt.Printf("brokers=%d leaders=%v in_sync=%v starts=%v ends=%v lags=%v logged_lags=%v reader_lags=%v owners=%v copies=%v retention=%s\n",
		s.brokers, s.leaders, s.inSync, s.starts, s.ends, s.lags(s.commits[topic+"-idle"]), s.lags(logged), s.lags(s.commits[topic+"-reader"]),
		s.owners, s.copies, s.retention)
	return nil
}

// applyCommit notes a record of __consumer_offsets if it is a commit of the group.
func applyCommit(record *kgo.Record, group string, commits *offsets) {
	var key kmsg.OffsetCommitKey
	var value kmsg.OffsetCommitValue
	if record.Key[1] > 1 || record.Value == nil { // the key's version tells the kind of record
		return
	}
	if err := errors.Join(key.ReadFrom(record.Key), value.ReadFrom(record.Value)); err != nil {
		log.Fatalf("kminion cannot read a commit: %v", err)
	}
	if key.Group == group {
		commits[key.Partition] = value.Offset
	}
}

// kminion shows this guess as the label cluster_version.
func printVersionGuess(client *kgo.Client) {
	response, err := kmsg.NewPtrApiVersionsRequest().RequestWith(context.Background(), client)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(kversion.FromApiVersionsResponse(response).VersionGuess())
}

func main() {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), kgo.MetadataMinAge(time.Second),
		kgo.ConsumeTopics("__consumer_offsets"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		log.Fatal(err)
	}
	printVersionGuess(client)
	topic := os.Args[2]
	var logged offsets
	for range time.Tick(500 * time.Millisecond) {
		// Without a context the poll returns what has arrived, and does not wait.
		client.PollFetches(nil).EachRecord(func(record *kgo.Record) { applyCommit(record, topic+"-idle", &logged) })
		if err := report(client, topic, logged); err != nil {
			log.Print(err)
		}
	}
}
