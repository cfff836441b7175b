package skifftest

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"time"
)

// A commit returns before its markers are written.
const markerWait = time.Second

// Record is a stored record. A null key or value is nil.
type Record struct {
	Partition  int32
	Offset     int64
	Timestamp  int64 // in milliseconds
	Key, Value []byte
	Headers    []Header
}

// Header is a header of a record.
type Header struct {
	Key   string
	Value []byte
}

// field is null, text or {"base64": ...}.
type field []byte

func (f *field) UnmarshalJSON(data []byte) error {
	var text *string
	if json.Unmarshal(data, &text) == nil && text != nil {
		*f = field(*text)
		return nil
	}
	return json.Unmarshal(data, &struct{ Base64 *[]byte }{(*[]byte)(f)})
}

type page struct {
	Records []struct {
		Record
		Key, Value  field
		Headers     []struct{ Key, Value field }
		Transaction string
		Truncated   bool
	}
	Next     string
	More     bool
	Warnings []string
}

// Records returns the topic's records, without those of aborted and open transactions.
func (k *Kafka) Records(topic string) []Record {
	k.t.Helper()
	return retry(k, func(waited time.Duration) ([]Record, error) { return k.readRecords(topic, waited) })
}

func (k *Kafka) readRecords(topic string, waited time.Duration) (records []Record, _ error) {
	for from, more := "earliest", true; more; {
		var p page
		if err := k.request("GET", "/topics/"+url.PathEscape(topic)+"/records?limit=1000&from="+from, nil, &p); err != nil {
			return nil, err
		}
		if len(p.Warnings) > 0 {
			return nil, fmt.Errorf("%w: cannot read %s: %v", errUnavailable, topic, p.Warnings)
		}
		for _, row := range p.Records {
			switch {
			case row.Transaction == "pending" && waited < markerWait:
				return nil, errUnavailable
			case row.Transaction != "" && row.Transaction != "committed":
				continue
			case row.Truncated:
				return nil, fmt.Errorf("offset %d of partition %d is too large for Records: use a consumer", row.Offset, row.Partition)
			}
			record := row.Record
			record.Key, record.Value = row.Key, row.Value
			for _, header := range row.Headers {
				record.Headers = append(record.Headers, Header{string(header.Key), header.Value})
			}
			records = append(records, record)
		}
		from, more = p.Next, p.More
	}
	return records, nil
}

// LeaderOf waits until a running node leads the partition.
func (k *Kafka) LeaderOf(topic string, partition int) *Node {
	k.t.Helper()
	return retry(k, func(time.Duration) (*Node, error) {
		var answer struct{ Partitions []struct{ Leader *int } }
		if err := k.request("GET", "/topics/"+url.PathEscape(topic), nil, &answer); err != nil {
			return nil, err
		}
		if partition < 0 || partition >= len(answer.Partitions) {
			return nil, fmt.Errorf("%s has no partition %d: it has %d", topic, partition, len(answer.Partitions))
		}
		if leader := answer.Partitions[partition].Leader; leader != nil && slices.Contains(k.running, *leader) {
			return k.Nodes[*leader], nil
		}
		return nil, fmt.Errorf("%w: %s-%d has no running leader", errUnavailable, topic, partition)
	})
}
