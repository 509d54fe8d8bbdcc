// Package scenarios stands for an application. The test adds the kit to a copy of go.mod, as a user would.
package scenarios

import (
	"context"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

func produce(brokers, body string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers), kgo.AllowAutoTopicCreation())
	if err != nil {
		return err
	}
	defer client.Close()
	record := &kgo.Record{Topic: "orders", Value: []byte(body)}
	return client.ProduceSync(context.Background(), record).FirstErr()
}

func sqsClient(env map[string]string) *sqs.Client {
	keys := aws.Credentials{AccessKeyID: env["AWS_ACCESS_KEY_ID"], SecretAccessKey: env["AWS_SECRET_ACCESS_KEY"]}
	return sqs.New(sqs.Options{
		BaseEndpoint:     new(env["AWS_ENDPOINT_URL"]),
		Region:           env["AWS_REGION"],
		Credentials:      aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return keys, nil }),
		RetryMaxAttempts: 1,
	})
}

func publish(url, body string) error {
	connection, err := amqp.Dial(url)
	if err != nil {
		return err
	}
	defer connection.Close()
	channel, err := connection.Channel()
	if err != nil {
		return err
	}
	message := amqp.Publishing{Body: []byte(body), Headers: amqp.Table{"source": "web"}}
	return channel.PublishWithContext(context.Background(), "", "jobs", false, false, message)
}
