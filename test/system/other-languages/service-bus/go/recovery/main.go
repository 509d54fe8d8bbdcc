// Microsoft's SDK for Service Bus in test/system/other-languages/recovery, whose README.md describes what each client does.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	sb "github.com/Azure/azure-sdk-for-go/sdk/messaging/azservicebus"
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
	endpoint := "Endpoint=sb://127.0.0.1:" + os.Getenv("PORT_service_bus")
	client := must(sb.NewClientFromConnectionString(endpoint+";SharedAccessKeyName=app;SharedAccessKey="+secret+";UseDevelopmentEmulator=true", nil))
	receiver := must(client.NewReceiverForQueue(name, &sb.ReceiverOptions{ReceiveMode: sb.ReceiveModeReceiveAndDelete}))
	go func() {
		for {
			messages, err := receiver.ReceiveMessages(ctx, 10, nil)
			if err != nil {
				fmt.Println(name+":", err)
				time.Sleep(time.Second)
			}
			for _, message := range messages {
				received(message.Body)
			}
		}
	}()
	sender := must(client.NewSender(name, nil))
	return func(body []byte) error { return sender.SendMessage(ctx, &sb.Message{Body: body}, nil) }
}
