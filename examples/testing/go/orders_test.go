package orders

import (
	"context"
	"crypto/rand"
	"errors"
	"log"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"polymq.invalid/polymq"
)

const (
	channel = "sqs.orders"
	timeout = 30 * time.Second // A wait returns as soon as it is met, so a long limit costs nothing.
)

var (
	mq       *polymq.Broker
	service  Service
	charges  atomic.Int32
	failNext atomic.Bool
)

func TestMain(m *testing.M) {
	var err error
	if mq, err = polymq.Launch(polymq.ConfigFile("polymq.yaml")); err != nil {
		log.Fatal(err)
	}
	defer mq.Stop()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()

	client := sqs.New(sqs.Options{
		BaseEndpoint: new(mq.Env["AWS_ENDPOINT_URL"]),
		Region:       mq.Env["AWS_REGION"],
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: "test", SecretAccessKey: "test"}, nil
		}),
	})
	queue, err := client.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: new("orders")})
	if err != nil {
		log.Fatal(err)
	}
	service = Service{SQS: client, QueueURL: queue.QueueUrl, Charge: charge}
	go service.Run(ctx)
	m.Run()
}

func TestChargesAnOrder(t *testing.T) {
	reset(t)
	place(t)

	expectChargedOnce(t)
}

func TestChargesADuplicateOnce(t *testing.T) {
	reset(t)
	mq.AddFault(t, polymq.Fault{Channel: channel, Kind: "duplicate", Count: 1})
	place(t)

	mq.WaitForMessage(t, polymq.Query{Channel: channel, Event: "delivered", Count: 2, Timeout: timeout})
	expectChargedOnce(t)
}

func TestRetriesAFailedPaymentAfter15Minutes(t *testing.T) {
	reset(t)
	failNext.Store(true)
	place(t)
	mq.WaitForMessage(t, polymq.Query{Channel: channel, Event: "delivered", Timeout: timeout})
	mq.WaitForConsumer(t, polymq.ConsumerQuery{Channel: channel}) // It polls again when it is done with the order.

	mq.Advance(t, 15*time.Minute)
	expectChargedOnce(t)
}

func TestCarriesOnAfterAnOutage(t *testing.T) {
	reset(t)
	mq.StartOutage(t, "refuse")
	// The SDK retries a lost connection by itself, but passes this error on to the service.
	mq.AddFault(t, polymq.Fault{Channel: channel, Kind: "error", Operation: "receive", Error: "AccessDenied", Count: 1})
	mq.EndOutage(t)
	place(t)

	expectChargedOnce(t)
}

func charge(Order) error {
	if failNext.Swap(false) {
		return errors.New("the payment provider is down")
	}
	charges.Add(1)
	return nil
}

func reset(t *testing.T) {
	t.Helper()
	mq.Reset(t)
	mq.ReportOnFailure(t)
	charges.Store(0)
	failNext.Store(false)
}

// place uses a new id each time, because the service remembers the orders of earlier tests.
func place(t *testing.T) {
	t.Helper()
	if err := service.Place(t.Context(), Order{ID: rand.Text(), Cents: 350}); err != nil {
		t.Fatal(err)
	}
}

func expectChargedOnce(t *testing.T) {
	t.Helper()
	mq.WaitUntilIdle(t, polymq.Query{Channel: channel, Timeout: timeout})
	if got := charges.Load(); got != 1 {
		t.Errorf("the order was charged %d times, want 1", got)
	}
}
