// kafka-go in test/system/other-languages/recovery, whose README.md describes what each client does.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/sasl/plain"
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
	address := "127.0.0.1:" + os.Getenv("PORT_kafka")
	login := plain.Mechanism{Username: "app", Password: secret}
	writer := &kafka.Writer{Addr: kafka.TCP(address), Topic: name, AllowAutoTopicCreation: true, Transport: &kafka.Transport{SASL: login}}
	send := func(body []byte) error { return writer.WriteMessages(ctx, kafka.Message{Value: body}) }
	// A reader that joins before its topic exists gets no partition.
	for send([]byte("0")) != nil {
		time.Sleep(time.Second)
	}
	dialer := *kafka.DefaultDialer
	dialer.SASLMechanism = login
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: []string{address}, Topic: name, GroupID: name, Dialer: &dialer})
	go func() {
		for {
			if message, err := reader.ReadMessage(ctx); err == nil {
				received(message.Value)
			} else {
				fmt.Println(name+":", err)
			}
		}
	}()
	return send
}
