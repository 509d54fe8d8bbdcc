// RabbitMQ's AMQP 1.0 client in test/system/other-languages/recovery, whose README.md describes what each client does.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	rmq "github.com/rabbitmq/rabbitmq-amqp-go-client/pkg/rabbitmqamqp"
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
	connection := must(rmq.Dial(ctx, "amqp://app:"+secret+"@127.0.0.1:"+os.Getenv("PORT_amqp"), nil))
	must(connection.Management().DeclareQueue(ctx, &rmq.QuorumQueueSpecification{Name: name}))
	consumer := must(connection.NewConsumer(ctx, name, nil))
	go func() {
		for {
			if delivery, err := consumer.Receive(ctx); err == nil {
				received(delivery.Message().GetData())
				_ = delivery.Accept(ctx)
			} else {
				time.Sleep(time.Second)
			}
		}
	}()
	publisher := must(connection.NewPublisher(ctx, &rmq.QueueAddress{Queue: name}, nil))
	return func(body []byte) error {
		_, err := publisher.Publish(ctx, rmq.NewMessage(body))
		return err
	}
}
