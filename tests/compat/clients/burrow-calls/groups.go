package main

import (
	"encoding/binary"
	"log"
)

// reader takes the fields of a record in turn. It panics if the record is too short, which fails the test.
type reader []byte

func (r *reader) take(count int) []byte {
	count = max(count, 0) // -1 is null
	field := (*r)[:count:len(*r)]
	*r = (*r)[count:]
	return field
}
func (r *reader) int16() int    { return int(int16(binary.BigEndian.Uint16(r.take(2)))) }
func (r *reader) int32() int    { return int(int32(binary.BigEndian.Uint32(r.take(4)))) }
func (r *reader) int64() int64  { return int64(binary.BigEndian.Uint64(r.take(8))) }
func (r *reader) text() string  { return string(r.take(r.int16())) }
func (r *reader) bytes() reader { return r.take(r.int32()) }

type place struct {
	group     string
	partition int32
}

// groups holds what the records of __consumer_offsets say about one topic.
type groups struct {
	topic   string
	offsets map[place]int64
	owners  [partitions]string
}

func (g *groups) apply(key, value reader) {
	if len(value) == 0 {
		return
	}
	switch key.int16() {
	case 0, 1:
		g.applyCommit(key, value)
	case 2:
		if key.text() == g.topic+"-reader" {
			g.applyMembers(value)
		}
	}
}

func (g *groups) applyCommit(key, value reader) {
	group, topic, partition := key.text(), key.text(), key.int32()
	if version := value.int16(); version == 2 || version > 4 {
		log.Fatalf("Burrow cannot read a commit of version %d", version)
	}
	if topic == g.topic {
		g.offsets[place{group, int32(partition)}] = value.int64()
	}
}

// Burrow reads versions 0 to 3. Brokers have written version 3 since Kafka 2.3.
func (g *groups) applyMembers(value reader) {
	if version := value.int16(); version != 3 {
		log.Fatalf("the members of a group have version %d", version)
	}
	g.owners = [partitions]string{}
	value.text()  // protocol type
	value.int32() // generation
	value.text()  // protocol
	value.text()  // leader
	value.int64() // time
	for range value.int32() {
		value.text() // member id
		value.text() // instance id
		client := value.text()
		value.text()  // host
		value.take(8) // two timeouts
		value.bytes() // subscription
		g.applyAssignment(client, value.bytes())
	}
}

func (g *groups) applyAssignment(client string, assignment reader) {
	if len(assignment) == 0 {
		return
	}
	assignment.int16() // version
	for range assignment.int32() {
		assignment.text() // the reader has only one topic
		for range assignment.int32() {
			g.owners[assignment.int32()] = client
		}
	}
}
