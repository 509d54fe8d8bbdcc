// The steps of clients.test.ts with RabbitMQ's client.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	rmq "github.com/rabbitmq/rabbitmq-amqp-go-client/pkg/rabbitmqamqp"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	connection := must(rmq.NewEnvironment(os.Args[1], nil).NewConnection(ctx))
	management := connection.Management()
	must(management.DeclareExchange(ctx, &rmq.TopicExchangeSpecification{Name: "go"}))
	must(management.DeclareQueue(ctx, &rmq.QuorumQueueSpecification{Name: "go"}))
	must(management.DeclareQueue(ctx, &rmq.StreamQueueSpecification{Name: "go-stream"}))
	for _, queue := range []string{"go", "go-stream"} {
		must(management.Bind(ctx, &rmq.ExchangeToQueueBindingSpecification{
			SourceExchange: "go", DestinationQueue: queue, BindingKey: "order.*",
		}))
	}

	send := func(key string, body string) string {
		publisher := must(connection.NewPublisher(ctx, &rmq.ExchangeAddress{Exchange: "go", Key: key}, nil))
		message := rmq.NewMessage([]byte(body))
		message.ApplicationProperties = map[string]any{"colour": "red"}
		switch outcome := must(publisher.Publish(ctx, message)).Outcome.(type) {
		case *rmq.StateAccepted:
			return "accepted"
		case *rmq.StateReleased:
			return "released"
		default:
			return fmt.Sprint(outcome)
		}
	}
	fmt.Println("sent", send("order.new", "one"))
	fmt.Println("sent", send("order.new", "two"))
	fmt.Println("unroutable", send("other", "lost"))

	consumer := must(connection.NewConsumer(ctx, "go", nil))
	for range 2 {
		delivery := must(consumer.Receive(ctx))
		check(delivery.Accept(ctx))
		fmt.Println("received", string(delivery.Message().GetData()), delivery.Message().ApplicationProperties["colour"])
	}
	check(consumer.Close(ctx))

	reader := must(connection.NewConsumer(ctx, "go-stream", &rmq.StreamConsumerOptions{Offset: &rmq.OffsetValue{Offset: 1}}))
	event := must(reader.Receive(ctx)).Message()
	fmt.Println("stream", string(event.GetData()), event.Annotations["x-stream-offset"])
	fmt.Println("left", must(management.QueueInfo(ctx, "go")).MessageCount())
	check(connection.Close(ctx))
}
