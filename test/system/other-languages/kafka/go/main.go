// The steps of clients.test.ts, with franz-go. The argument is the broker's address.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const (
	recordsPerCodec = 20
	jobDeliveries   = 4
)

var (
	ctx    = context.Background()
	names  = []string{"none", "gzip", "snappy", "lz4", "zstd"}
	codecs = []kgo.CompressionCodec{
		kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
	}
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func connection(own ...kgo.Opt) []kgo.Opt {
	login := scram.Auth{User: "alice", Pass: "secret"}.AsSha256Mechanism()
	return append(own, kgo.SeedBrokers(os.Args[1]), kgo.SASL(login), kgo.RecordPartitioner(kgo.ManualPartitioner()))
}

func connect(own ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(connection(own...)...)
	check(err)
	return client
}

func produce(partition int) {
	client := connect(kgo.ProducerBatchCompression(codecs[partition]))
	defer client.Close()
	name := names[partition]
	var records []*kgo.Record
	for i := range recordsPerCodec {
		records = append(records, &kgo.Record{
			Topic:     "codecs",
			Partition: int32(partition),
			Key:       fmt.Appendf(nil, "key-%d", i),
			Value:     []byte(strings.Repeat(name, 100)),
			Headers:   []kgo.RecordHeader{{Key: "codec", Value: []byte(name)}},
		})
	}
	check(client.ProduceSync(ctx, records...).FirstErr())
}

func member(group, protocol, topic string) []kgo.Opt {
	options := []kgo.Opt{
		kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(50 * time.Millisecond),
	}
	if protocol == "consumer" {
		return append(options, kgo.ServerSideBalancer())
	}
	return options
}

func read(group string, count int, poll func(context.Context) kgo.Fetches) {
	for count > 0 {
		fetches := poll(ctx)
		check(fetches.Err())
		for _, record := range fetches.Records() {
			var line strings.Builder
			fmt.Fprintf(&line, "%s %d %d %s %s", group, record.Partition, record.Offset, record.Key, record.Value)
			for _, header := range record.Headers {
				fmt.Fprintf(&line, " %s=%s", header.Key, header.Value)
			}
			fmt.Println(line.String())
			count--
		}
	}
}

func consume(group, protocol, topic string, count int) {
	client := connect(member(group, protocol, topic)...)
	defer client.Close()
	read(group, count, client.PollFetches)
	check(client.CommitUncommittedOffsets(ctx))
}

func result(value string) *kgo.Record {
	return &kgo.Record{Topic: "results", Key: []byte("key"), Value: []byte(value)}
}

func transact() {
	first := connect(kgo.TransactionalID("life"))
	defer first.Close()
	check(first.BeginTransaction())
	check(first.ProduceSync(ctx, result("aborted")).FirstErr())
	check(first.EndTransaction(ctx, kgo.TryAbort))
	check(first.BeginTransaction())
	check(first.ProduceSync(ctx, result("fenced")).FirstErr())

	options := append(member("copier", "classic", "codecs"), kgo.TransactionalID("life"))
	second, err := kgo.NewGroupTransactSession(connection(options...)...)
	check(err)
	defer second.Close()
	read("copier", len(codecs)*recordsPerCodec, second.PollFetches)
	check(second.Begin())
	check(second.ProduceSync(ctx, result("committed")).FirstErr())
	if err := first.EndTransaction(ctx, kgo.TryCommit); errors.Is(err, kerr.ProducerFenced) {
		fmt.Println("fenced")
	}
	_, err = second.End(ctx, kgo.TryCommit)
	check(err)
}

func work() {
	client := connect(kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"), kgo.FetchMaxWait(50*time.Millisecond))
	defer client.Close()
	statuses := map[string]kgo.AckStatus{"accept": kgo.AckAccept, "release": kgo.AckRelease, "reject": kgo.AckReject}
	for left := jobDeliveries; left > 0; {
		fetches := client.PollFetches(ctx)
		check(fetches.Err())
		for _, record := range fetches.Records() {
			fmt.Printf("workers %s %d\n", record.Value, record.DeliveryCount())
			if record.DeliveryCount() > 1 {
				record.Ack(kgo.AckAccept)
			} else {
				record.Ack(statuses[string(record.Value)])
			}
			left--
		}
		check(client.FlushAcks(ctx))
	}
}

func main() {
	for partition := range codecs {
		produce(partition)
	}
	for _, protocol := range []string{"classic", "consumer"} {
		consume(protocol, protocol, "codecs", len(codecs)*recordsPerCodec)
	}
	transact()
	consume("reader", "consumer", "results", 1)
	work()
}
