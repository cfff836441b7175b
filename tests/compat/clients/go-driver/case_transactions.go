package driver

import (
	"context"
	"errors"
	"fmt"
)

const (
	txnPartitions = 3
	txnRecords    = 100 // of one transaction
)

// begin opens a transaction, and waits until its records are in the log.
func begin(ctx context.Context, producer Transactional) ([]Record, error) {
	if err := producer.Begin(); err != nil {
		return nil, err
	}
	return sendAll(ctx, producer, numbered(txnRecords))
}

func (r *run) txn(ctx context.Context) error {
	topic := r.env.Name("txn")
	if err := r.library.CreateTopic(ctx, topic, txnPartitions, nil); err != nil {
		return err
	}
	producer, err := r.library.NewTransactional(topic)
	if err != nil {
		return err
	}
	defer producer.Close()
	var committed []Record
	for _, commit := range []bool{true, false, true} {
		sent, err := begin(ctx, producer)
		if err = errors.Join(err, producer.End(ctx, commit)); err != nil {
			return err
		}
		if commit {
			committed = append(committed, sent...)
		}
	}
	got, err := r.read(ctx, topic, txnPartitions, len(committed))
	return errors.Join(err, sameRecords(committed, got))
}

func (r *run) txnFenced(ctx context.Context) error {
	topic := r.env.Name("fenced")
	err := r.library.CreateTopic(ctx, topic, txnPartitions, nil)
	if err != nil {
		return err
	}
	var producers [2]Transactional
	var sent []Record
	for i := range producers {
		if producers[i], err = r.library.NewTransactional(topic); err != nil {
			return err
		}
		defer producers[i].Close()
		if sent, err = begin(ctx, producers[i]); err != nil {
			return err
		}
	}
	if err := producers[0].End(ctx, true); !r.library.IsFenced(err) {
		return fmt.Errorf("the old producer's commit is not fenced: %v", err)
	}
	if err := producers[1].End(ctx, true); err != nil {
		return err
	}
	got, err := r.read(ctx, topic, txnPartitions, len(sent))
	return errors.Join(err, sameRecords(sent, got))
}

func (r *run) eosPipeline(ctx context.Context) error {
	library, can := r.library.(CopyingLibrary)
	if !can {
		return Skip("the driver has no copier for this library")
	}
	input, output := r.env.Name("eos-input"), r.env.Name("eos-output")
	for _, topic := range []string{input, output} {
		if err := r.library.CreateTopic(ctx, topic, txnPartitions, map[string]string{"min.insync.replicas": "2"}); err != nil {
			return err
		}
	}
	sent, err := r.produce(ctx, input, ProducerOptions{Idempotent: true}, numbered(10*txnRecords))
	if err == nil {
		err = r.copyThroughDeaths(ctx, func() (Copier, error) { return library.NewCopier(ctx, input, output) }, output, len(sent))
	}
	if err != nil {
		return err
	}
	got, err := r.read(ctx, output, txnPartitions, len(sent))
	return errors.Join(err, sameRecords(sent, withoutGaps(got)))
}

// withoutGaps gives records the offsets that they would have without markers and aborted records.
func withoutGaps(records []Record) []Record {
	next := map[int32]int64{}
	for i, record := range records {
		records[i].Offset = next[record.Partition]
		next[record.Partition]++
	}
	return records
}

// copyThroughDeaths: one copier goes away in its second transaction; the next one loses its coordinator in its first.
func (r *run) copyThroughDeaths(ctx context.Context, start func() (Copier, error), id string, count int) error {
	first, err := start()
	if err != nil {
		return err
	}
	err = errors.Join(first.Stage(ctx, txnRecords), first.Commit(ctx), first.Stage(ctx, txnRecords))
	first.Close()
	if err != nil {
		return err
	}
	second, err := start()
	if err != nil {
		return err
	}
	defer second.Close()
	err = errors.Join(second.Stage(ctx, txnRecords), r.killCoordinator(ctx, "__transaction_state", id), second.Commit(ctx))
	for copied := 2 * txnRecords; err == nil && copied < count; copied += txnRecords {
		err = errors.Join(second.Stage(ctx, txnRecords), second.Commit(ctx))
	}
	return err
}
