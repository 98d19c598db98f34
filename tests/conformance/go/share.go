package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var ackTypes = map[byte]kgo.AckStatus{'a': kgo.AckAccept, 'r': kgo.AckRelease, 'j': kgo.AckReject}

func shareWork(running context.Context, client *kgo.Client, name string, work time.Duration) {
	defer client.Close()
	for running.Err() == nil {
		for _, record := range client.PollFetches(running).Records() {
			delivery := int(record.DeliveryCount())
			script := strings.Split(string(record.Value), ":")[1]
			time.Sleep(work)
			fmt.Printf("%s %d %d %s\n", name, time.Now().UnixMilli(), delivery, record.Value)
			record.Ack(ackTypes[script[min(delivery, len(script))-1]])
		}
		// A lost acknowledgement shows as another delivery.
		_ = client.FlushAcks(running)
	}
}

// share runs share consumers that follow the script in each record: see queue_support.py.
func share(words []string) error {
	count, _ := strconv.Atoi(words[3])
	workMs, _ := strconv.Atoi(words[4])
	running, stop := context.WithCancel(context.Background())
	defer stop()
	var workers sync.WaitGroup
	for i := range count {
		name := fmt.Sprintf("go-%d-%d", os.Getpid(), i)
		client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(words[0], ",")...), kgo.ClientID(name),
			kgo.ShareGroup(words[1]), kgo.ConsumeTopics(words[2]))
		if err != nil {
			return err
		}
		workers.Go(func() { shareWork(running, client, name, time.Duration(workMs)*time.Millisecond) })
	}
	_, err := io.Copy(io.Discard, os.Stdin)
	stop()
	workers.Wait()
	return err
}
