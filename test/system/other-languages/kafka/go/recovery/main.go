// franz-go in test/system/other-languages/recovery, whose README.md describes what each client does.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

var ctx = context.Background()

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	for _, name := range os.Args[1:] {
		received := func(body []byte) { fmt.Println("received", name, string(body)) }
		send := start(name, os.Getenv("SECRET_"+strings.Split(name, "-")[1]), received)
		go func() {
			for range time.Tick(time.Second) {
				if err := send(fmt.Append(nil, time.Now().UnixMilli())); err != nil {
					fmt.Println(name+":", err)
				}
			}
		}()
	}
	select {}
}

func start(name, secret string, received func([]byte)) func([]byte) error {
	client := must(kgo.NewClient(
		kgo.SeedBrokers("127.0.0.1:"+os.Getenv("PORT_kafka")),
		kgo.SASL(plain.Auth{User: "app", Pass: secret}.AsMechanism()),
		kgo.AllowAutoTopicCreation(),
		kgo.ConsumerGroup(name),
		kgo.ConsumeTopics(name),
	))
	go func() {
		for {
			client.PollFetches(ctx).EachRecord(func(record *kgo.Record) { received(record.Value) })
		}
	}()
	return func(body []byte) error {
		return client.ProduceSync(ctx, &kgo.Record{Topic: name, Value: body}).FirstErr()
	}
}
