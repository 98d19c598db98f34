package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const pulsePartitions = 6

// pulse works with default settings, and prints the partition of each record that is acknowledged or received.
func pulse(role, bootstrap, topic, name string) error {
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(bootstrap, ",")...), kgo.RecordPartitioner(kgo.ManualPartitioner())}
	if role == "consume" {
		options = append(options, kgo.ConsumerGroup(name), kgo.ConsumeTopics(topic))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	for role == "consume" {
		client.PollFetches(context.Background()).EachRecord(func(record *kgo.Record) { fmt.Println(record.Partition) })
	}
	for ; ; time.Sleep(200 * time.Millisecond) {
		for partition := int32(0); partition < pulsePartitions; partition++ {
			client.Produce(context.Background(), &kgo.Record{Topic: topic, Partition: partition, Value: []byte(name)},
				func(record *kgo.Record, err error) {
					if err != nil {
						fmt.Println("failed", err)
					} else {
						fmt.Println(record.Partition)
					}
				})
		}
	}
}
