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

// member uses the ConsumerGroup that a Reader with a GroupID has inside: such a Reader does not tell which partitions it has.
type member struct {
	library *library
	options driver.MemberOptions
	group   *kafka.ConsumerGroup

	lock       sync.Mutex
	generation *kafka.Generation
	next       map[int]int64 // behind what was read in this generation
}

func (l *library) NewMember(options driver.MemberOptions) (driver.Member, error) {
	switch {
	case options.Cooperative:
		return nil, driver.Skip("the library has no cooperative assignor")
	case options.InstanceID != "":
		return nil, driver.Skip("the library has no static members")
	}
	// A member that loses its coordinator joins as a new one, and waits until the session of the old one is over.
	group, err := kafka.NewConsumerGroup(kafka.ConsumerGroupConfig{
		ID: options.Group, Brokers: l.bootstrap, Topics: []string{options.Topic}, StartOffset: kafka.FirstOffset,
		HeartbeatInterval: 300 * time.Millisecond, SessionTimeout: 6 * time.Second, JoinGroupBackoff: 300 * time.Millisecond,
	})
	if err != nil {
		return nil, err
	}
	m := &member{library: l, options: options, group: group}
	go m.followGenerations()
	return m, nil
}

func (m *member) followGenerations() {
	for {
		generation, err := m.group.Next(context.Background())
		switch {
		case errors.Is(err, kafka.ErrGroupClosed):
			return
		case err != nil:
			log.Print(err) // it joins again by itself
		default:
			generation.Start(func(ctx context.Context) { m.read(ctx, generation) })
		}
	}
}

// read has the partitions of one generation until that ends. The group does not join the next one before read returns.
func (m *member) read(ctx context.Context, generation *kafka.Generation) {
	m.lock.Lock()
	m.generation, m.next = generation, map[int]int64{}
	m.lock.Unlock()
	var readers sync.WaitGroup
	var partitions []int32
	for _, assigned := range generation.Assignments[m.options.Topic] {
		partitions = append(partitions, int32(assigned.ID))
		readers.Go(func() { m.library.readPartition(ctx, m.options.Topic, assigned.ID, assigned.Offset, m.handle) })
	}
	m.options.OnAssigned(partitions)
	<-ctx.Done()
	readers.Wait()
	if err := m.Commit(ctx); err != nil {
		log.Print(err)
	}
	m.options.OnRevoked(partitions)
}

func (m *member) handle(record driver.Record) {
	m.lock.Lock()
	defer m.lock.Unlock()
	m.options.OnRecord(record)
	m.next[int(record.Partition)] = record.Offset + 1
}

func (m *member) Commit(context.Context) error {
	m.lock.Lock()
	defer m.lock.Unlock()
	if len(m.next) == 0 {
		return nil
	}
	return m.generation.CommitOffsets(map[string]map[int]int64{m.options.Topic: m.next})
}

func (m *member) Close() error { return m.group.Close() }
