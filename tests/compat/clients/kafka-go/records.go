package main

import (
	"context"
	"errors"
	"log"
	"sync"
	"time"

	"github.com/segmentio/kafka-go"
	"skiff.test/driver"
)

var codecs = map[string]kafka.Compression{"gzip": kafka.Gzip, "snappy": kafka.Snappy, "lz4": kafka.Lz4, "zstd": kafka.Zstd}

type producer struct {
	writer    *kafka.Writer
	transport *kafka.Transport
}

// What comes back with a message.
type sending struct {
	record driver.Record
	done   func(driver.Record, error)
}

func (l *library) NewProducer(topic string, options driver.ProducerOptions) (driver.Producer, error) {
	transport := newTransport()
	writer := &kafka.Writer{
		Addr: kafka.TCP(l.bootstrap...), Transport: transport, Topic: topic, RequiredAcks: kafka.RequireAll,
		Balancer: &kafka.Hash{}, Compression: codecs[options.Codec], BatchBytes: int64(options.BytesMax), BatchTimeout: 5 * time.Millisecond,
		MaxAttempts: 60, // up to a second apart; Kafka needs 9 to 12 s to replace a killed leader
		Async:       true, Completion: answer,
	}
	if options.Explicit {
		writer.Balancer = kafka.BalancerFunc(func(m kafka.Message, _ ...int) int { return int(m.WriterData.(sending).record.Partition) })
	}
	return &producer{writer, transport}, nil
}

func answer(messages []kafka.Message, err error) {
	for _, m := range messages {
		s := m.WriterData.(sending)
		s.record.Partition, s.record.Offset = int32(m.Partition), m.Offset
		s.done(s.record, err)
	}
}

func (p *producer) Send(record driver.Record, done func(driver.Record, error)) {
	m := kafka.Message{Key: record.Key, Value: record.Value, Time: record.Time, WriterData: sending{record, done}}
	for _, h := range record.Headers {
		m.Headers = append(m.Headers, kafka.Header(h))
	}
	// An error here means that the record was not queued, because the topic's partitions are not known yet.
	ctx := context.Background()
	if err := driver.Eventually(ctx, func() error { return p.writer.WriteMessages(ctx, m) }); err != nil {
		done(record, err)
	}
}

func (p *producer) Close() error {
	defer p.transport.CloseIdleConnections()
	return p.writer.Close()
}

func recordOf(m kafka.Message) driver.Record {
	record := driver.Record{Key: m.Key, Value: m.Value, Time: m.Time, Partition: int32(m.Partition), Offset: m.Offset}
	for _, h := range m.Headers {
		record.Headers = append(record.Headers, driver.Header(h))
	}
	return record
}

// readPartition reads until ctx ends. The Reader goes on by itself after an error.
func (l *library) readPartition(ctx context.Context, topic string, partition int, from int64, each func(driver.Record)) {
	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers: l.bootstrap, Topic: topic, Partition: partition, IsolationLevel: kafka.ReadCommitted,
		MaxBytes: 8 << 20, MaxWait: 500 * time.Millisecond,
	})
	defer reader.Close()
	err := reader.SetOffset(from) // FirstOffset and LastOffset are Kafka's numbers, too
	for ctx.Err() == nil {
		if err != nil {
			log.Print(err)
		}
		var m kafka.Message
		if m, err = reader.FetchMessage(ctx); err == nil {
			each(recordOf(m))
		}
	}
}

var errEnough = errors.New("enough is read")

func (l *library) Consume(ctx context.Context, topic string, partitions []int32, from int64, each func(driver.Record) bool) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var readers sync.WaitGroup
	var lock sync.Mutex
	pass := func(record driver.Record) {
		lock.Lock()
		defer lock.Unlock()
		if ctx.Err() == nil && !each(record) {
			stop(errEnough)
		}
	}
	for _, partition := range partitions {
		readers.Go(func() { l.readPartition(ctx, topic, int(partition), from, pass) })
	}
	readers.Wait()
	if context.Cause(ctx) == errEnough {
		return nil
	}
	return ctx.Err()
}
