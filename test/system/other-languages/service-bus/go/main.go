// Takes the steps of sdks.test.ts with Microsoft's SDK for Go, and prints what each one sees.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	sb "github.com/Azure/azure-sdk-for-go/sdk/messaging/azservicebus"
	"github.com/Azure/azure-sdk-for-go/sdk/messaging/azservicebus/admin"
	"github.com/Azure/go-amqp"
	"github.com/coder/websocket"
)

const emulator = ";UseDevelopmentEmulator=true"

var (
	ctx     = context.Background()
	port    = os.Getenv("PORT")
	trust   = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "localhost"}
	https   = &http.Client{Transport: &http.Transport{TLSClientConfig: trust}}
	client  *sb.Client
	manager *admin.Client
	seen    []string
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

func see(values ...any) {
	for _, value := range values {
		seen = append(seen, fmt.Sprint(value))
	}
}

func step(name string, run func(name string)) {
	seen = nil
	defer func() {
		if failure := recover(); failure != nil {
			see(fmt.Sprintf("%q", failure))
		}
		fmt.Printf("%s: %s\n", name, strings.Join(seen, " "))
	}()
	run(name)
}

func connectionString(port, name, key string) string {
	return fmt.Sprintf("Endpoint=sb://localhost:%s;SharedAccessKeyName=%s;SharedAccessKey=%s", port, name, key)
}

func connect(text string, options sb.ClientOptions) *sb.Client {
	options.RetryOptions.MaxRetries = -1
	return must(sb.NewClientFromConnectionString(text, &options))
}

func advanceClock(seconds int) {
	body := strings.NewReader(fmt.Sprintf(`{"advanceMs": %d}`, seconds*1000))
	check(must(http.Post(os.Getenv("CLOCK_URL"), "application/json", body)).Body.Close())
}

func create(queue string, properties admin.QueueProperties) {
	must(manager.CreateQueue(ctx, queue, &admin.CreateQueueOptions{Properties: &properties}))
}

func send(through *sb.Client, entity, body string, message sb.Message) error {
	message.Body = []byte(body)
	return must(through.NewSender(entity, nil)).SendMessage(ctx, &message, nil)
}

func take(receiver interface {
	ReceiveMessages(context.Context, int, *sb.ReceiveMessagesOptions) ([]*sb.ReceivedMessage, error)
}) *sb.ReceivedMessage {
	limited, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return must(receiver.ReceiveMessages(limited, 1, nil))[0]
}

func peek(receiver *sb.Receiver) []*sb.ReceivedMessage {
	return must(receiver.PeekMessages(ctx, 10, &sb.PeekMessagesOptions{FromSequenceNumber: new(int64(1))}))
}

func stateOf(message *sb.ReceivedMessage) string {
	return []string{"active", "deferred", "scheduled"}[message.State]
}

func refusal(err error) any {
	var own *sb.Error
	var remote *amqp.Error
	var response *azcore.ResponseError
	switch {
	case errors.Is(err, sb.ErrMessageTooLarge):
		return "too-large"
	case errors.As(err, &own):
		return own.Code
	case errors.As(err, &remote):
		return remote.Condition
	case errors.As(err, &response):
		return response.StatusCode
	}
	return err
}

func batch(queue string) {
	create(queue, admin.QueueProperties{})
	check(send(client, queue, "a", sb.Message{Subject: new("first"), ApplicationProperties: map[string]any{"count": 7}}))
	sender, receiver := must(client.NewSender(queue, nil)), must(client.NewReceiverForQueue(queue, nil))
	messages := must(sender.NewMessageBatch(ctx, nil))
	for _, body := range []string{"b", "c"} {
		check(messages.AddMessage(&sb.Message{Body: []byte(body)}, nil))
	}
	check(sender.SendMessageBatch(ctx, messages, nil))
	first := peek(receiver)[0]
	see(*first.Subject, first.ApplicationProperties["count"])
	for range 3 {
		message := take(receiver)
		check(receiver.CompleteMessage(ctx, message, nil))
		see(fmt.Sprintf("%s%d", message.Body, *message.SequenceNumber))
	}
	see(len(peek(receiver)))
}

func settle(queue string) {
	create(queue, admin.QueueProperties{})
	check(send(client, queue, "a", sb.Message{}))
	receiver := must(client.NewReceiverForQueue(queue, nil))
	check(receiver.AbandonMessage(ctx, take(receiver), nil))
	message := take(receiver)
	// This SDK counts the current delivery too.
	see(message.DeliveryCount - 1)
	check(receiver.RenewMessageLock(ctx, message, nil))
	check(receiver.DeferMessage(ctx, message, nil))
	see(stateOf(peek(receiver)[0]))
	message = must(receiver.ReceiveDeferredMessages(ctx, []int64{*message.SequenceNumber}, nil))[0]
	check(receiver.DeadLetterMessage(ctx, message, &sb.DeadLetterOptions{Reason: new("why"), ErrorDescription: new("how")}))
	options := sb.ReceiverOptions{SubQueue: sb.SubQueueDeadLetter, ReceiveMode: sb.ReceiveModeReceiveAndDelete}
	message = take(must(client.NewReceiverForQueue(queue, &options)))
	see(string(message.Body), *message.DeadLetterReason, *message.DeadLetterErrorDescription)
}

func sessions(queue string) {
	create(queue, admin.QueueProperties{RequiresSession: new(true)})
	for _, body := range []string{"a", "b"} {
		check(send(client, queue, body, sb.Message{SessionID: new("one")}))
	}
	receiver := must(client.AcceptNextSessionForQueue(ctx, queue, nil))
	see(receiver.SessionID())
	check(receiver.RenewSessionLock(ctx, nil))
	check(receiver.SetSessionState(ctx, []byte("state"), nil))
	check(receiver.CompleteMessage(ctx, take(receiver), nil))
	check(receiver.Close(ctx))
	receiver = must(client.AcceptSessionForQueue(ctx, queue, "one", nil))
	see(string(must(receiver.GetSessionState(ctx, nil))), string(take(receiver).Body))
}

func rules(topic string) {
	must(manager.CreateTopic(ctx, topic, nil))
	must(manager.CreateSubscription(ctx, topic, "large", nil))
	must(manager.DeleteRule(ctx, topic, "large", "$Default", nil))
	must(manager.CreateRule(ctx, topic, "large", &admin.CreateRuleOptions{
		Name:   new("over"),
		Filter: &admin.SQLFilter{Expression: "count > 5"},
		Action: &admin.SQLAction{Expression: "SET size = 'L'"},
	}))
	for _, rule := range must(manager.NewListRulesPager(topic, "large", nil).NextPage(ctx)).Rules {
		see(rule.Name + ":" + rule.Filter.(*admin.SQLFilter).Expression)
	}
	for _, count := range []int{1, 9} {
		check(send(client, topic, fmt.Sprint(count), sb.Message{ApplicationProperties: map[string]any{"count": count}}))
	}
	message := take(must(client.NewReceiverForSubscription(topic, "large", nil)))
	see(string(message.Body), message.ApplicationProperties["size"])
}

func administration(queue string) {
	properties := must(manager.CreateQueue(ctx, queue, nil)).QueueProperties
	properties.MaxDeliveryCount = new(int32(4))
	must(manager.UpdateQueue(ctx, queue, properties, nil))
	for _, body := range []string{"a", "b"} {
		check(send(client, queue, body, sb.Message{}))
	}
	see(*must(manager.GetQueue(ctx, queue, nil)).MaxDeliveryCount)
	see(must(manager.GetQueueRuntimeProperties(ctx, queue, nil)).ActiveMessageCount)
	for _, listed := range must(manager.NewListQueuesPager(nil).NextPage(ctx)).Queues {
		if listed.QueueName == queue {
			see(1)
		}
	}
	_, err := manager.CreateQueue(ctx, queue, nil)
	must(manager.DeleteQueue(ctx, queue, nil))
	see(refusal(err), must(manager.GetQueue(ctx, queue, nil)))
}

func dialWebSocket(ctx context.Context, args sb.NewWebSocketConnArgs) (net.Conn, error) {
	socket, _, err := websocket.Dial(ctx, args.Host, &websocket.DialOptions{Subprotocols: []string{"amqp"}, HTTPClient: https})
	if err != nil {
		return nil, err
	}
	return websocket.NetConn(context.Background(), socket, websocket.MessageBinary), nil
}

func transports(queue string) {
	create(queue, admin.QueueProperties{})
	roundTrip := func(name, port, suffix string, options sb.ClientOptions) {
		other := connect(connectionString(port, "root", "secret")+suffix, options)
		check(send(other, queue, name, sb.Message{}))
		receiver := must(other.NewReceiverForQueue(queue, nil))
		message := take(receiver)
		check(receiver.CompleteMessage(ctx, message, nil))
		check(other.Close(ctx))
		see(string(message.Body))
	}
	roundTrip("tls", port, "", sb.ClientOptions{TLSConfig: trust})
	roundTrip("shared-tls", os.Getenv("AMQP_TLS_PORT"), "", sb.ClientOptions{TLSConfig: trust})
	roundTrip("shared-plain", os.Getenv("AMQP_PORT"), emulator, sb.ClientOptions{})
	roundTrip("websocket", port, "", sb.ClientOptions{NewWebSocketConn: dialWebSocket})
}

func refusals(queue string) {
	create(queue, admin.QueueProperties{RequiresSession: new(true)})
	create("disabled", admin.QueueProperties{Status: new(admin.EntityStatusDisabled)})
	see(refusal(send(client, "missing", "a", sb.Message{})), refusal(send(client, "disabled", "a", sb.Message{})))
	see(refusal(send(client, queue, strings.Repeat("a", 300_000), sb.Message{})))
	for _, text := range []string{connectionString(port, "root", "wrong"), connectionString(port, "listener", "secret")} {
		see(refusal(send(connect(text+emulator, sb.ClientOptions{}), queue, "a", sb.Message{})))
	}
	must(client.AcceptSessionForQueue(ctx, queue, "one", nil))
	_, err := client.AcceptSessionForQueue(ctx, queue, "one", nil)
	see(refusal(err))
}

func passingTime(queue string) {
	create(queue, admin.QueueProperties{})
	sender, receiver := must(client.NewSender(queue, nil)), must(client.NewReceiverForQueue(queue, nil))
	messages := []*sb.Message{{Body: []byte("a")}, {Body: []byte("b")}}
	numbers := must(sender.ScheduleMessages(ctx, messages, time.Now().Add(30*time.Minute), nil))
	check(sender.CancelScheduledMessages(ctx, numbers[:1], nil))
	see(stateOf(peek(receiver)[0]))
	advanceClock(1800)
	message := take(receiver)
	advanceClock(61)
	see(string(message.Body), refusal(receiver.CompleteMessage(ctx, message, nil)))
}

func main() {
	trust.RootCAs.AppendCertsFromPEM(must(os.ReadFile(os.Getenv("CA_FILE"))))
	root := connectionString(port, "root", "secret")
	client = connect(root+emulator, sb.ClientOptions{})
	manager = must(admin.NewClientFromConnectionString(root, &admin.ClientOptions{Transport: https}))
	step("batch", batch)
	step("settle", settle)
	step("sessions", sessions)
	step("rules", rules)
	step("administration", administration)
	step("transports", transports)
	step("refusals", refusals)
	step("time", passingTime)
}
