package main

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"skiff.test/driver"
)

func (l *library) NewTransactional(topic string) (driver.Transactional, error) {
	client, err := kgo.NewClient(l.seeds, kgo.TransactionalID(topic))
	return &producer{client, topic}, err
}

func (p *producer) Begin() error { return p.client.BeginTransaction() }

func (p *producer) End(ctx context.Context, commit bool) error {
	return p.client.EndTransaction(ctx, kgo.TransactionEndTry(commit))
}

func (l *library) IsFenced(err error) bool { return errors.Is(err, kerr.ProducerFenced) }

type copier struct{ *kgo.GroupTransactSession }

func (l *library) NewCopier(ctx context.Context, input, output string) (driver.Copier, error) {
	session, err := kgo.NewGroupTransactSession(l.seeds, kgo.TransactionalID(output), kgo.ConsumerGroup(output),
		kgo.ConsumeTopics(input), kgo.DefaultProduceTopic(output))
	if err != nil {
		return nil, err
	}
	_, _, err = session.Client().ProducerID(ctx) // aborts what the predecessor left open
	return copier{session}, err
}

func (c copier) Stage(ctx context.Context, count int) error {
	var copies []*kgo.Record
	for len(copies) < count {
		fetches := c.PollRecords(ctx, count-len(copies))
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachRecord(func(r *kgo.Record) {
			copies = append(copies, &kgo.Record{Key: r.Key, Value: r.Value, Timestamp: r.Timestamp})
		})
	}
	return errors.Join(c.Begin(), c.ProduceSync(ctx, copies...).FirstErr())
}

func (c copier) Commit(ctx context.Context) error {
	committed, err := c.End(ctx, kgo.TryCommit)
	if err == nil && !committed {
		return errors.New("the library has aborted the transaction")
	}
	return err
}
