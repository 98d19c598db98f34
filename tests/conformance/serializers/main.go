// Confluent's Go serializers, with the arguments, records and output of client.py.
package main

import (
	"fmt"
	"log"
	"math/big"
	"os"
	"reflect"
	"strings"
	"time"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"github.com/jhump/protoreflect/desc"
	"github.com/jhump/protoreflect/desc/protoparse"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
)

type Address struct {
	City string `avro:"city" json:"city"`
	Zip  *int   `avro:"zip" json:"zip"`
}

type Common struct {
	ID      int64     `avro:"id" json:"id"`
	Address Address   `avro:"address" json:"address"`
	Weights []float32 `avro:"weights" json:"weights"`
}

type Order struct {
	Common
	Status string         `avro:"status"`
	Total  *big.Rat       `avro:"total"`
	Placed time.Time      `avro:"placed"`
	Due    time.Time      `avro:"due"`
	Counts map[string]int `avro:"counts"`
	Token  []byte         `avro:"token"`
	Note   *string        `avro:"note"`
}

const protobufOrder = `id: 9007199254740993 address {city: "Zürich" zip: 8001} status: PAID
	total {value: "\xfb\x32" precision: 4 scale: 2} placed {seconds: 1769903999 nanos: 123456000}
	due {year: 2024 month: 2 day: 29}
	weights: [0.5, -2.25] counts {key: "a" value: -1} token: "\x00\xff" account: 18446744073709551615`

// A key or a value. The datum is a pointer.
type part struct {
	base        *serde.BaseSerializer
	serialize   func(string, any) ([]kafka.Header, []byte, error)
	deserialize func(string, []kafka.Header, []byte, any) error
	datum       any
}

var (
	sides    = []serde.Type{serde.KeySerde, serde.ValueSerde}
	customer = "customer-1"
	zip      = 8001
	common   = Common{1<<53 + 1, Address{"Zürich", &zip}, []float32{0.5, -2.25}}
)

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func register(registry schemaregistry.Client, topic, kind, extension, reference, key string) {
	if os.Args[1] != "write" {
		return
	}
	add := func(subject, text string, references ...schemaregistry.Reference) {
		info := schemaregistry.SchemaInfo{Schema: text, SchemaType: kind, References: references}
		must(registry.Register(topic+subject, info, false))
	}
	add("-key", key)
	add("-address", string(must(os.ReadFile("address."+extension))))
	add("-value", string(must(os.ReadFile("order."+extension))),
		schemaregistry.Reference{Name: reference, Subject: topic + "-address", Version: 1})
}

func avroParts(registry schemaregistry.Client, topic string) (parts []part) {
	register(registry, topic, "AVRO", "avsc", "shop.common.Address", `"string"`)
	order := Order{common, "PAID", big.NewRat(-1230, 100), time.UnixMicro(1769903999123456).UTC(),
		time.Date(2024, 2, 29, 0, 0, 0, 0, time.UTC), map[string]int{"a": -1}, []byte{0, 255}, nil}
	for i, datum := range []any{&customer, &order} {
		config := avrov2.NewSerializerConfig()
		config.AutoRegisterSchemas, config.UseLatestVersion = false, true
		writer := must(avrov2.NewSerializer(registry, sides[i], config))
		reader := must(avrov2.NewDeserializer(registry, sides[i], avrov2.NewDeserializerConfig()))
		parts = append(parts,
			part{&writer.BaseSerializer, writer.SerializeWithHeaders, reader.DeserializeWithHeadersInto, datum})
	}
	return parts
}

func jsonParts(registry schemaregistry.Client, topic string) (parts []part) {
	register(registry, topic, "JSON", "json", "address.json", `{"type": "string"}`)
	for i, datum := range []any{&customer, &common} {
		config := jsonschema.NewSerializerConfig()
		config.AutoRegisterSchemas, config.UseLatestVersion = false, true
		writer := must(jsonschema.NewSerializer(registry, sides[i], config))
		reader := must(jsonschema.NewDeserializer(registry, sides[i], jsonschema.NewDeserializerConfig()))
		parts = append(parts,
			part{&writer.BaseSerializer, writer.SerializeWithHeaders, reader.DeserializeWithHeadersInto, datum})
	}
	return parts
}

// The serializer registers the schemas itself, as text that it prints from the descriptors.
func protobufParts(registry schemaregistry.Client, _ string) (parts []part) {
	// This library's generated code has another path for the decimal than the other languages.
	text := strings.Replace(string(must(os.ReadFile("order.proto"))), "confluent/type/", "confluent/types/", 1)
	sources := map[string]string{"order.proto": text, "address.proto": string(must(os.ReadFile("address.proto")))}
	parser := protoparse.Parser{Accessor: protoparse.FileContentsFromMap(sources),
		LookupImport: desc.LoadFileDescriptor}
	file := must(parser.ParseFiles("order.proto"))[0]
	for i, message := range [][2]string{{"shop.Key", `customer: "customer-1"`}, {"shop.Events.Order", protobufOrder}} {
		datum := dynamicpb.NewMessage(file.FindMessage(message[0]).UnwrapMessage())
		check(prototext.Unmarshal([]byte(message[1]), datum))
		writer := must(protobuf.NewSerializer(registry, sides[i], protobuf.NewSerializerConfig()))
		reader := must(protobuf.NewDeserializer(registry, sides[i], protobuf.NewDeserializerConfig()))
		parts = append(parts,
			part{&writer.BaseSerializer, writer.SerializeWithHeaders, reader.DeserializeWithHeadersInto, datum})
	}
	return parts
}

func withLogin(config kafka.ConfigMap) *kafka.ConfigMap {
	if user := os.Getenv("CLIENT_USER"); user != "" {
		config["security.protocol"], config["sasl.mechanism"] = "SASL_SSL", "PLAIN"
		config["sasl.username"], config["sasl.password"] = user, os.Getenv("CLIENT_PASSWORD")
		config["ssl.ca.location"] = os.Getenv("CLIENT_CA")
	}
	return &config
}

func write(bootstrap, topic string, parts []part) {
	producer := must(kafka.NewProducer(withLogin(kafka.ConfigMap{"bootstrap.servers": bootstrap})))
	defer producer.Close()
	for _, framing := range []serde.SchemaIDSerializerFunc{serde.PrefixSchemaIDSerializer,
		serde.HeaderSchemaIDSerializer} {
		record := kafka.Message{TopicPartition: kafka.TopicPartition{Topic: &topic}}
		for i, data := range []*[]byte{&record.Key, &record.Value} {
			parts[i].base.SchemaIDSerializer = framing
			headers, bytes, err := parts[i].serialize(topic, parts[i].datum)
			check(err)
			*data, record.Headers = bytes, append(record.Headers, headers...)
		}
		delivered := make(chan kafka.Event)
		check(producer.Produce(&record, delivered))
		check((<-delivered).(*kafka.Message).TopicPartition.Error)
	}
}

func (p part) isIn(record *kafka.Message, data []byte) bool {
	if message, ok := p.datum.(proto.Message); ok {
		got := message.ProtoReflect().New().Interface()
		check(p.deserialize(*record.TopicPartition.Topic, record.Headers, data, got))
		return proto.Equal(message, got)
	}
	got := reflect.New(reflect.TypeOf(p.datum).Elem()).Interface()
	check(p.deserialize(*record.TopicPartition.Topic, record.Headers, data, got))
	return reflect.DeepEqual(p.datum, got)
}

func read(bootstrap, topic string, parts []part) {
	consumer := must(kafka.NewConsumer(withLogin(kafka.ConfigMap{"bootstrap.servers": bootstrap, "group.id": "unused",
		"enable.auto.commit": false, "enable.partition.eof": true, "fetch.wait.max.ms": 10})))
	defer consumer.Close()
	check(consumer.Assign([]kafka.TopicPartition{{Topic: &topic, Offset: kafka.OffsetBeginning}}))
	for count := 0; ; {
		switch event := consumer.Poll(1000).(type) {
		case *kafka.Message:
			if !parts[0].isIn(event, event.Key) || !parts[1].isIn(event, event.Value) {
				log.Fatalf("%v has another key or value: %q, %q", event.TopicPartition, event.Key, event.Value)
			}
			count++
		case kafka.PartitionEOF:
			fmt.Println(topic, count)
			return
		}
	}
}

func main() {
	action := map[string]func(string, string, []part){"write": write, "read": read}[os.Args[1]]
	bootstrap, name := os.Args[2], os.Args[4]
	config := schemaregistry.NewConfig(os.Args[3])
	if user := os.Getenv("CLIENT_USER"); user != "" {
		config = schemaregistry.NewConfigWithBasicAuthentication(os.Args[3], user, os.Getenv("CLIENT_PASSWORD"))
		config.SslCaLocation = os.Getenv("CLIENT_CA")
	}
	config.RetriesWaitMs = 10
	registry := must(schemaregistry.NewClient(config))
	action(bootstrap, name+"-avro", avroParts(registry, name+"-avro"))
	action(bootstrap, name+"-protobuf", protobufParts(registry, name+"-protobuf"))
	action(bootstrap, name+"-json", jsonParts(registry, name+"-json"))
}
