// Package orders takes orders through an SQS queue, and charges each one.
package orders

import (
	"context"
	"encoding/json"
	"log"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

const retryDelay = 200 * time.Millisecond

type Order struct {
	ID    string `json:"id"`
	Cents int    `json:"cents"`
}

type Service struct {
	SQS      *sqs.Client
	QueueURL *string
	Charge   func(Order) error
}

func (s *Service) Place(ctx context.Context, order Order) error {
	body, err := json.Marshal(order)
	if err != nil {
		return err
	}
	_, err = s.SQS.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: s.QueueURL, MessageBody: new(string(body))})
	return err
}

// Run consumes orders until the context ends.
func (s *Service) Run(ctx context.Context) {
	charged := map[string]bool{} // A real service would keep these ids in its database.
	for ctx.Err() == nil {
		answer, err := s.SQS.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: s.QueueURL, WaitTimeSeconds: 20})
		if err != nil {
			log.Print("Cannot receive orders: ", err)
			time.Sleep(retryDelay)
			continue
		}
		for _, message := range answer.Messages {
			if err := s.handle(ctx, message, charged); err != nil {
				log.Print("An order will come back after its visibility timeout: ", err)
			}
		}
	}
}

func (s *Service) handle(ctx context.Context, message types.Message, charged map[string]bool) error {
	var order Order
	if err := json.Unmarshal([]byte(*message.Body), &order); err != nil {
		return err
	}
	if !charged[order.ID] {
		if err := s.Charge(order); err != nil {
			return err
		}
		charged[order.ID] = true
	}
	_, err := s.SQS.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: s.QueueURL, ReceiptHandle: message.ReceiptHandle})
	return err
}
