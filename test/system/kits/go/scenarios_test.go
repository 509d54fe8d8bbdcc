package scenarios

import (
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	amqp "github.com/rabbitmq/amqp091-go"
	"polymq.invalid/polymq"
)

var shared = sync.OnceValue(func() *polymq.Broker { return must(polymq.Launch(polymq.ConfigFile("polymq.yaml"))) })

// useShared is for the tests that are not parallel.
func useShared(t *testing.T) *polymq.Broker {
	mq := shared()
	mq.Reset(t)
	mq.ReportOnFailure(t)
	return mq
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func equal[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func orders(mq *polymq.Broker) *string { return new(mq.Endpoints["aws"] + "/000000000000/orders") }

func send(t *testing.T, mq *polymq.Broker, body string) string {
	input := &sqs.SendMessageInput{QueueUrl: orders(mq), MessageBody: &body}
	return *must(sqsClient(mq.Env).SendMessage(t.Context(), input)).MessageId
}

func receive(t *testing.T, mq *polymq.Broker) []types.Message {
	return must(sqsClient(mq.Env).ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: orders(mq)})).Messages
}

func TestKafka(t *testing.T) {
	mq := useShared(t)
	mq.Setenv(t)
	equal(t, os.Getenv("AWS_ENDPOINT_URL_SQS"), "")
	equal(t, os.Getenv("KAFKA_BROKERS"), mq.Env["KAFKA_BROKERS"])
	equal(t, produce(mq.Env["KAFKA_BROKERS"], `{"id": 7, "total": 12}`), nil)
	message := mq.WaitForMessage(t, polymq.Query{Channel: "kafka.orders", Body: map[string]any{"id": 7}})
	equal(t, string(message.JSON), `{"id":7,"total":12}`)
}

func TestSQS(t *testing.T) {
	mq := useShared(t)
	id := send(t, mq, "hello")
	input := &sqs.DeleteMessageInput{QueueUrl: orders(mq), ReceiptHandle: receive(t, mq)[0].ReceiptHandle}
	must(sqsClient(mq.Env).DeleteMessage(t.Context(), input))
	message := mq.WaitForMessage(t, polymq.Query{Channel: *orders(mq), Event: "acked", MessageID: id})
	equal(t, message.Kind+" "+message.Body, "acked hello")
	mq.WaitUntilIdle(t, polymq.Query{Channel: "sqs.orders", Timeout: time.Minute})
	mq.ExpectNoMessage(t, polymq.Query{Channel: "sqs.orders", Count: 2})
}

func TestAMQP(t *testing.T) {
	mq := useShared(t)
	equal(t, publish(mq.Env["AMQP_URL"], "job"), nil)
	message := mq.WaitForMessage(t, polymq.Query{Attributes: map[string]string{"source": "web"}})
	equal(t, message.Channel, "amqp.default.jobs")
	equal(t, message.Attributes["source"], "web")
}

func TestValues(t *testing.T) {
	mq := useShared(t)
	body := map[string]any{"id": 1<<53 + 1, "note": "é\"\n😀", "gone": nil}
	encoded := must(json.Marshal(body))
	send(t, mq, string(encoded))
	equal(t, string(mq.WaitForMessage(t, polymq.Query{Body: body}).JSON), string(encoded))
	mq.WaitForMessage(t, polymq.Query{Body: encoded})
	mq.ExpectNoMessage(t, polymq.Query{Body: json.RawMessage(`{"id": 9007199254740992}`)})
}

func TestClock(t *testing.T) {
	mq := useShared(t)
	before := mq.Now(t)
	input := &sqs.SendMessageInput{QueueUrl: orders(mq), MessageBody: new("later"), DelaySeconds: 900}
	must(sqsClient(mq.Env).SendMessage(t.Context(), input))
	equal(t, len(receive(t, mq)), 0)
	mq.Advance(t, 15*time.Minute)
	equal(t, len(receive(t, mq)), 1)
	equal(t, mq.Now(t).Sub(before) >= 15*time.Minute, true)
	mq.Reset(t)
	equal(t, staysAheadAfterReset(t, mq), false)
}

func TestFaults(t *testing.T) {
	mq := useShared(t)
	fault := mq.AddFault(t, polymq.Fault{Channel: "sqs.orders", Kind: "delay", Delay: time.Hour, Count: 2})
	mq.AddFault(t, polymq.Fault{Channel: "sqs.orders", Kind: "error", Operation: "ack", Probability: 0.5, Seed: 7})
	send(t, mq, "held")
	equal(t, len(receive(t, mq)), 0)
	equal(t, mq.Faults(t)[0].Applied, 1)
	mq.RemoveFault(t, fault.ID)
	equal(t, mq.Faults(t)[0].Seed, 7)
	mq.ClearFaults(t)
	equal(t, len(mq.Faults(t)), 0)
}

func TestConsumer(t *testing.T) {
	mq := useShared(t)
	connection := must(amqp.Dial(mq.Env["AMQP_URL"]))
	defer connection.Close()
	must(must(connection.Channel()).Consume("jobs", "", false, false, false, false, nil))
	mq.WaitForConsumer(t, polymq.ConsumerQuery{Channel: "amqp.default.jobs", Count: 1})
	mq.WaitForConsumer(t, polymq.ConsumerQuery{Channel: "amqp.*", Group: "billing", Timeout: 50 * time.Millisecond})
}

func TestOutage(t *testing.T) {
	mq := useShared(t)
	mq.StartOutage(t, "refuse")
	equal(t, publish(mq.Env["AMQP_URL"], "during") != nil, true)
	mq.EndOutage(t)
	equal(t, publish(mq.Env["AMQP_URL"], "after"), nil)
}

func TestErrors(t *testing.T) {
	mq := useShared(t)
	mq.AddFault(t, polymq.Fault{Channel: "sqs.orders", Kind: "error", Error: "RequestThrottled", Partial: true})
	entries := []types.SendMessageBatchRequestEntry{{Id: new("a"), MessageBody: new("a")}}
	input := &sqs.SendMessageBatchInput{QueueUrl: orders(mq), Entries: entries}
	equal(t, *must(sqsClient(mq.Env).SendMessageBatch(t.Context(), input)).Failed[0].Code, "RequestThrottled")
}

func TestPoints(t *testing.T) {
	mq := polymq.Start(t, polymq.StrictPoints("-clock-after-reset"))
	equal(t, staysAheadAfterReset(t, mq), true)
}

func staysAheadAfterReset(t *testing.T, mq *polymq.Broker) bool {
	before := mq.Now(t)
	mq.Advance(t, 24*time.Hour)
	mq.Reset(t)
	return mq.Now(t).Sub(before) >= 24*time.Hour
}

func TestReset(t *testing.T) {
	mq := useShared(t)
	client := sqsClient(mq.Env)
	extra := must(client.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: new("extra")}))
	must(client.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: extra.QueueUrl, MessageBody: new("old")}))
	mq.ResetKeepingResources(t)
	mq.ExpectNoMessage(t, polymq.Query{Channel: "sqs.extra"})
	mq.Reset(t)
	equal(t, len(must(client.ListQueues(t.Context(), nil)).QueueUrls), 1)
}

func TestTrace(t *testing.T) {
	mq := useShared(t)
	id := send(t, mq, `{"id": "A-101"}`)
	_, err := json.Marshal(polymq.Query{Body: map[string]any(nil)})
	equal(t, err != nil, true)
	equal(t, mq.Trace(t, "A-101").Waiting[0].Resource, "sqs.orders")
	equal(t, mq.SearchTrace(t, polymq.Search{Fields: map[string]any{"id": "A-101"}}).Events[0].MessageID, id)
}

func TestOptions(t *testing.T) {
	t.Parallel()
	send(t, shared(), "elsewhere")
	own := polymq.Start(t, polymq.Config(string(must(os.ReadFile("guarded.json")))), polymq.Import("template.yaml"),
		polymq.Protocols("sqs"), polymq.Strict(false), polymq.Token("admin~only-for-this-test"))
	equal(t, own.Ports["kafka"], 0)
	own.ExpectNoMessage(t, polymq.Query{})
	equal(t, len(own.SearchTrace(t, polymq.Search{Channel: "sqs.imported", Problems: true}).Messages), 0)
	equal(t, staysAheadAfterReset(t, own), true)
	own.Stop()
	equal(t, own.Report(), "the test broker has been stopped")
}

func TestStrict(t *testing.T) {
	useShared(t).ExpectNoMessage(t, polymq.Query{Channel: "sqs.ordres"})
}

func TestTimeout(t *testing.T) {
	mq := useShared(t)
	send(t, mq, "other")
	mq.WaitForMessage(t, polymq.Query{Channel: "sqs.orders", Text: "wanted", Timeout: 50 * time.Millisecond})
}

func TestUnexpected(t *testing.T) {
	mq := useShared(t)
	send(t, mq, "surprise")
	mq.ExpectNoMessage(t, polymq.Query{Channel: "sqs.orders"})
}

func TestAssertion(t *testing.T) {
	t.Parallel()
	send(t, polymq.Start(t, polymq.ConfigFile("polymq.yaml")), "evidence")
	t.Error("on purpose")
}

func TestMisconfigured(t *testing.T) {
	t.Parallel()
	polymq.Start(t, polymq.Config("conectors: {}"))
}

func TestKept(t *testing.T) {
	polymq.Start(t, polymq.ConfigFile("own-host.yaml"), polymq.Protocols("sqs"), polymq.StandardPorts())
	t.Error("on purpose")
}

func TestKilled(t *testing.T) {
	polymq.Start(t, polymq.ConfigFile(os.Getenv("KILLED_CONFIG")))
	fmt.Println("The broker is running")
	equal(t, syscall.Kill(os.Getpid(), syscall.SIGKILL), nil)
}
