// Google's client in test/system/other-languages/recovery, whose README.md describes what each client does.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"cloud.google.com/go/pubsub/v2"
	"cloud.google.com/go/pubsub/v2/apiv1/pubsubpb"
	"google.golang.org/api/option"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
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

// The library's own credentials need TLS.
type bearer string

func (token bearer) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{"authorization": "Bearer " + string(token)}, nil
}

func (bearer) RequireTransportSecurity() bool { return false }

func start(name, secret string, received func([]byte)) func([]byte) error {
	if strings.HasSuffix(name, "password") {
		secret = "app~" + secret
	}
	plain := grpc.WithTransportCredentials(insecure.NewCredentials())
	connection := must(grpc.NewClient("127.0.0.1:"+os.Getenv("PORT_gcp"), plain, grpc.WithPerRPCCredentials(bearer(secret))))
	client := must(pubsub.NewClient(ctx, "polymq", option.WithGRPCConn(connection), option.WithoutAuthentication(), option.WithTelemetryDisabled()))
	topic := must(client.TopicAdminClient.CreateTopic(ctx, &pubsubpb.Topic{Name: "projects/polymq/topics/" + name})).Name
	must(client.SubscriptionAdminClient.CreateSubscription(ctx, &pubsubpb.Subscription{Name: "projects/polymq/subscriptions/" + name, Topic: topic}))
	go func() {
		fmt.Println(name+":", client.Subscriber(name).Receive(ctx, func(_ context.Context, message *pubsub.Message) {
			message.Ack()
			received(message.Data)
		}))
	}()
	publisher := client.Publisher(topic)
	return func(body []byte) error {
		_, err := publisher.Publish(ctx, &pubsub.Message{Data: body}).Get(ctx)
		return err
	}
}
