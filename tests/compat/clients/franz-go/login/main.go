// See tests/system/security/clients.py.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	name, secret := os.Getenv("NAME"), os.Getenv("SECRET")
	options := []kgo.Opt{kgo.SeedBrokers(os.Getenv("BOOTSTRAP")), kgo.ConsumerGroup(name), kgo.ConsumeTopics(name)}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile("ca.crt")))
	mechanism := map[string]sasl.Mechanism{
		"PLAIN":         plain.Auth{User: "app", Pass: secret}.AsMechanism(),
		"SCRAM-SHA-256": scram.Auth{User: "app", Pass: secret}.AsSha256Mechanism(),
		"SCRAM-SHA-512": scram.Auth{User: "app", Pass: secret}.AsSha512Mechanism(),
		"OAUTHBEARER":   oauth.Auth{Token: secret}.AsMechanism(),
	}[os.Getenv("MECHANISM")]
	if mechanism != nil {
		options = append(options, kgo.SASL(mechanism))
	} else {
		config.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair("app.crt", "app.key"))}
	}
	if strings.HasSuffix(os.Getenv("PROTOCOL"), "SSL") {
		options = append(options, kgo.DialTLSConfig(config))
	}
	client := must(kgo.NewClient(options...))
	defer client.Close()
	limit, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	must(client.ProduceSync(limit, &kgo.Record{Topic: name, Value: []byte(name)}).First())
	client.PollFetches(limit).EachRecord(func(record *kgo.Record) { fmt.Println(string(record.Value)) })
}
