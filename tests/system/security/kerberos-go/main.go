// Logs in with franz-go, and writes a record: ADDRESS TOPIC USER KEYTAB.
package main

import (
	"context"
	"log"
	"os"
	"time"

	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	realms := must(config.Load(os.Getenv("KRB5_CONFIG")))
	login := client.NewWithKeytab(os.Args[3], realms.LibDefaults.DefaultRealm, must(keytab.Load(os.Args[4])), realms)
	mechanism := kerberos.Auth{Client: login, Service: "kafka"}.AsMechanismWithClose()
	producer := must(kgo.NewClient(kgo.SeedBrokers(os.Args[1]), kgo.SASL(mechanism)))
	limit, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	must(producer.ProduceSync(limit, &kgo.Record{Topic: os.Args[2], Value: []byte("franz-go")}).First())
}
