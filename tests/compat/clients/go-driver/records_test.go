package driver

import "testing"

func TestOnlyCopiesAreForgiven(t *testing.T) {
	at := func(offset int64, value string) Record { return Record{Offset: offset, Value: []byte(value)} }
	sent := []Record{at(1, "a"), at(2, "b")}
	for name, c := range map[string]struct {
		got     []Record
		isRight bool
	}{
		"a copy of an earlier try":      {[]Record{at(0, "a"), at(1, "a"), at(2, "b")}, true},
		"a copy after the acknowledged": {[]Record{at(1, "a"), at(2, "b"), at(3, "b")}, false},
		"a record that was not sent":    {[]Record{at(0, "c"), at(1, "a"), at(2, "b")}, false},
		"only the copy":                 {[]Record{at(0, "a"), at(2, "b")}, false},
		"one offset twice":              {[]Record{at(1, "a"), at(1, "a"), at(2, "b")}, false},
	} {
		if err := sameRecords(sent, withoutCopies(sent, c.got)); (err == nil) != c.isRight {
			t.Errorf("%s: %v", name, err)
		}
	}
}
