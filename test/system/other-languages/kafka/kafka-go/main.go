// Uses Segment's kafka-go, which has a protocol implementation of its own, and prints what it finds. The argument is the broker's address.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/segmentio/kafka-go"
)

const topic = "orders"

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// The group's second member goes on where the first has committed.
func consume(ctx context.Context, address string, count int) {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: []string{address}, GroupID: "billing", Topic: topic, MaxWait: time.Second})
	for range count {
		message := must(reader.FetchMessage(ctx))
		fmt.Println("group", message.Offset, string(message.Key), string(message.Value), string(message.Headers[0].Value))
		check(reader.CommitMessages(ctx, message))
	}
	check(reader.Close())
}

func administer(ctx context.Context, client *kafka.Client) {
	offsets := must(client.ConsumerOffsets(ctx, kafka.TopicAndGroup{Topic: topic, GroupId: "billing"}))
	fmt.Println("committed", offsets[0])
	filter := kafka.ACLFilter{
		ResourceTypeFilter: kafka.ResourceTypeAny, ResourcePatternTypeFilter: kafka.PatternTypeAny,
		Operation: kafka.ACLOperationTypeAny, PermissionType: kafka.ACLPermissionTypeAny,
	}
	acls := must(client.DescribeACLs(ctx, &kafka.DescribeACLsRequest{Filter: filter}))
	fmt.Println("security disabled", errors.Is(acls.Error, kafka.SecurityDisabled))
	moves := must(client.ListPartitionReassignments(ctx, &kafka.ListPartitionReassignmentsRequest{}))
	fmt.Println("reassignments", len(moves.Topics), moves.Error)
	quotas := must(client.DescribeClientQuotas(ctx, &kafka.DescribeClientQuotasRequest{}))
	fmt.Println("quotas", len(quotas.Entries), quotas.Error)
}

func main() {
	address := os.Args[1]
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	client := &kafka.Client{Addr: kafka.TCP(address), Transport: &kafka.Transport{}}
	topics := []kafka.TopicConfig{{Topic: topic, NumPartitions: 1, ReplicationFactor: 1}}
	check(must(client.CreateTopics(ctx, &kafka.CreateTopicsRequest{Topics: topics})).Errors[topic])

	for _, codec := range []kafka.Compression{kafka.Gzip, kafka.Snappy, kafka.Lz4, kafka.Zstd} {
		writer := &kafka.Writer{Addr: client.Addr, Topic: topic, Compression: codec, RequiredAcks: kafka.RequireAll, BatchSize: 1}
		headers := []kafka.Header{{Key: "h", Value: []byte("header")}}
		check(writer.WriteMessages(ctx, kafka.Message{Key: []byte("key"), Value: []byte(codec.String()), Headers: headers}))
		check(writer.Close())
	}
	consume(ctx, address, 2)
	consume(ctx, address, 2)

	// The older API has a second codec, and uses older versions of the requests.
	conn := must(kafka.DialLeader(ctx, "tcp", address, topic, 0))
	must(conn.WriteMessages(kafka.Message{Value: []byte("plain")}))
	must(conn.Seek(4, kafka.SeekAbsolute))
	fmt.Println("connection", string(must(conn.ReadMessage(1<<20)).Value), must(conn.ReadLastOffset()))
	check(conn.Close())
	administer(ctx, client)
}
