// The cases of the client matrix, run through segmentio's kafka-go: its Writer, Reader, ConsumerGroup and Client.
package main

import (
	"context"
	"errors"
	"hash/fnv"
	"time"

	"github.com/segmentio/kafka-go"
	"skiff.test/driver"
)

type library struct {
	bootstrap []string
	client    *kafka.Client
}

func main() {
	driver.Main("github.com/segmentio/kafka-go", func(env *driver.Env) (driver.Library, error) {
		return &library{env.Bootstrap, &kafka.Client{Addr: kafka.TCP(env.Bootstrap...), Transport: newTransport()}}, nil
	})
}

// A transport learns of new topics and leaders only when its metadata expires, by default after up to six seconds.
func newTransport() *kafka.Transport { return &kafka.Transport{MetadataTTL: 200 * time.Millisecond} }

func (l *library) Limits() driver.Limits {
	return driver.Limits{NoIdempotence: true, ReadsEmptyAsNull: true}
}

// CreateTopic waits until each leader answers: the Writer does not try again for a topic that its node has not heard of.
func (l *library) CreateTopic(ctx context.Context, topic string, partitions int, configs map[string]string) error {
	if err := l.createTopic(ctx, topic, partitions, 3, configs); err != nil {
		return err
	}
	return driver.Eventually(ctx, func() (err error) {
		for p := int32(0); err == nil && p < int32(partitions); p++ {
			_, err = l.listOffsets(ctx, topic, kafka.LastOffsetOf(int(p)))
		}
		return err
	})
}

func (l *library) createTopic(ctx context.Context, topic string, partitions, replicas int, configs map[string]string) error {
	config := kafka.TopicConfig{Topic: topic, NumPartitions: partitions, ReplicationFactor: replicas}
	for name, value := range configs {
		config.ConfigEntries = append(config.ConfigEntries, kafka.ConfigEntry{ConfigName: name, ConfigValue: value})
	}
	answer, err := l.client.CreateTopics(ctx, &kafka.CreateTopicsRequest{Topics: []kafka.TopicConfig{config}})
	if err != nil {
		return err
	}
	return answer.Errors[topic]
}

func (l *library) Partitions(ctx context.Context, topic string) (count int, err error) {
	answer, err := l.client.Metadata(ctx, &kafka.MetadataRequest{Topics: []string{topic}})
	if err != nil {
		return 0, err
	}
	return len(answer.Topics[0].Partitions), answer.Topics[0].Error
}

func (l *library) listOffsets(ctx context.Context, topic string, request kafka.OffsetRequest) (kafka.PartitionOffsets, error) {
	answer, err := l.client.ListOffsets(ctx, &kafka.ListOffsetsRequest{Topics: map[string][]kafka.OffsetRequest{topic: {request}}})
	if err != nil {
		return kafka.PartitionOffsets{}, err
	}
	return answer.Topics[topic][0], answer.Topics[topic][0].Error
}

// OffsetAt asks again after an error, which the Client leaves to its caller.
func (l *library) OffsetAt(ctx context.Context, topic string, partition int32, at int64) (int64, error) {
	var found kafka.PartitionOffsets
	err := driver.Eventually(ctx, func() (err error) {
		found, err = l.listOffsets(ctx, topic, kafka.OffsetRequest{Partition: int(partition), Timestamp: at})
		return err
	})
	if at == driver.Earliest {
		return found.FirstOffset, err
	}
	return found.LastOffset, err
}

func (l *library) OffsetAfter(ctx context.Context, topic string, partition int32, at time.Time) (int64, error) {
	found, err := l.listOffsets(ctx, topic, kafka.TimeOffsetOf(int(partition), at))
	for offset := range found.Offsets {
		return offset, err
	}
	return -1, err
}

func (l *library) Committed(ctx context.Context, group, topic string) (map[int32]int64, error) {
	answer, err := l.client.OffsetFetch(ctx, &kafka.OffsetFetchRequest{GroupID: group})
	if err != nil {
		return nil, err
	}
	offsets := map[int32]int64{}
	for _, p := range answer.Topics[topic] {
		offsets[int32(p.Partition)] = p.CommittedOffset
	}
	return offsets, answer.Error
}

// PartitionOf: kafka.Hash is FNV-1a, as in sarama. The library's default ignores keys.
func (l *library) PartitionOf(key []byte, partitions int) int32 {
	hash := fnv.New32a()
	hash.Write(key)
	partition := int32(hash.Sum32()) % int32(partitions)
	return max(partition, -partition)
}

func (l *library) NewTransactional(string) (driver.Transactional, error) {
	return nil, driver.Skip("the library has no transactional producer")
}

func (l *library) IsFenced(err error) bool { return errors.Is(err, kafka.ProducerFenced) }

func (l *library) IsTooLarge(err error) bool { return errors.Is(err, kafka.MessageSizeTooLarge) }
