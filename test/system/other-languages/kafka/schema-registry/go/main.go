// Writes an order in each format with franz-go's registry client, and reads those of all clients. See serializers.test.ts.
package main

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"os"

	"github.com/bufbuild/protocompile"
	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
)

const order = `{"id": "go", "to": {"city": "Oslo"}}`

var (
	ctx    = context.Background()
	client = must(sr.NewClient(sr.URLs(os.Args[1])))
	header sr.ConfluentHeader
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

// The texts of a schema and its references, as the registry has them.
func texts(id int) (string, map[string]string) {
	schema := must(client.SchemaByID(ctx, id))
	references := map[string]string{}
	for _, one := range schema.References {
		references[one.Name] = must(client.SchemaByVersion(ctx, one.Subject, one.Version)).Schema.Schema
	}
	return schema.Schema, references
}

func avroSchema(id int) avro.Schema {
	text, references := texts(id)
	cache := &avro.SchemaCache{}
	for _, reference := range references {
		must(avro.ParseWithCache(reference, "", cache))
	}
	return must(avro.ParseWithCache(text, "", cache))
}

func newMessage(id int, index int) *dynamicpb.Message {
	text, files := texts(id)
	files["main.proto"] = text
	compiler := protocompile.Compiler{Resolver: &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(files)}}
	return dynamicpb.NewMessage(must(compiler.Compile(ctx, "main.proto"))[0].Messages().Get(index))
}

func register(subject, file string, kind sr.SchemaType, references ...sr.SchemaReference) int {
	text := string(must(os.ReadFile("../schemas/" + file)))
	return must(client.CreateSchema(ctx, subject, sr.Schema{Schema: text, Type: kind, References: references})).ID
}

func frame(id int, index []int, payload []byte) string {
	return hex.EncodeToString(append(must(header.AppendEncode(nil, id, index)), payload...))
}

func write() map[string]string {
	var value map[string]any
	check(json.Unmarshal([]byte(order), &value))
	avroID := register("avro-value", "order.avsc", sr.TypeAvro, sr.SchemaReference{Name: "shop.Address", Subject: "address", Version: 1})
	register("address.proto", "address.proto", sr.TypeProtobuf)
	protoID := register("protobuf-value", "order.proto", sr.TypeProtobuf, sr.SchemaReference{Name: "address.proto", Subject: "address.proto", Version: 1})
	message := newMessage(protoID, 1)
	check(protojson.Unmarshal([]byte(order), message))
	return map[string]string{
		"avro":     frame(avroID, nil, must(avro.Marshal(avroSchema(avroID), value))),
		"json":     frame(register("json-value", "order.json", sr.TypeJSON), nil, []byte(order)),
		"protobuf": frame(protoID, []int{1}, must(proto.Marshal(message))),
	}
}

func read(format string, record []byte) json.RawMessage {
	id, payload, err := header.DecodeID(record)
	check(err)
	switch format {
	case "avro":
		var value map[string]any
		check(avro.Unmarshal(avroSchema(id), payload, &value))
		return must(json.Marshal(value))
	case "protobuf":
		index, payload, err := header.DecodeIndex(payload, 1)
		check(err)
		message := newMessage(id, index[0])
		check(proto.Unmarshal(payload, message))
		return must(protojson.Marshal(message))
	default:
		texts(id)
		return payload
	}
}

func main() {
	output := json.NewEncoder(os.Stdout)
	check(output.Encode(write()))
	var records [][2]string
	check(json.NewDecoder(os.Stdin).Decode(&records))
	var values []json.RawMessage
	for _, record := range records {
		values = append(values, read(record[0], must(hex.DecodeString(record[1]))))
	}
	check(output.Encode(values))
}
