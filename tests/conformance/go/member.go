package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"sort"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var balancers = map[string]kgo.GroupBalancer{
	"range":       kgo.RangeBalancer(),
	"roundrobin":  kgo.RoundRobinBalancer(),
	"cooperative": kgo.CooperativeStickyBalancer(),
}

// show prints partitions: what was taken from the member (L), what it has after a change (A).
func show(kind string, owned map[string]bool) {
	names := make([]string, 0, len(owned))
	for name := range owned {
		names = append(names, name)
	}
	sort.Strings(names)
	fmt.Println(kind, strings.Join(names, " "))
}

func each(parts map[string][]int32, do func(name string)) {
	for topic, numbers := range parts {
		for _, number := range numbers {
			do(fmt.Sprintf("%s/%d", topic, number))
		}
	}
}

func lose(owned map[string]bool, parts map[string][]int32) {
	lost := map[string]bool{}
	each(parts, func(name string) {
		lost[name] = true
		delete(owned, name)
	})
	show("L", lost)
	show("A", owned)
}

// member is one of a group; see groups.py for what it prints.
func member(words []string) error {
	stopped, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	session, err := time.ParseDuration(os.Getenv("SESSION_MS") + "ms")
	if err != nil {
		return err
	}
	owned := map[string]bool{}
	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(words[0], ",")...),
		kgo.ConsumerGroup(words[1]),
		kgo.ConsumeTopics(words[2]),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.DisableAutoCommit(),
		kgo.BlockRebalanceOnPoll(),
		kgo.SessionTimeout(session),
		kgo.HeartbeatInterval(500 * time.Millisecond),
		kgo.MetadataMaxAge(time.Second),
		kgo.MetadataMinAge(250 * time.Millisecond),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, parts map[string][]int32) {
			each(parts, func(name string) { owned[name] = true })
			show("A", owned)
		}),
		kgo.OnPartitionsRevoked(func(_ context.Context, _ *kgo.Client, parts map[string][]int32) { lose(owned, parts) }),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, parts map[string][]int32) { lose(owned, parts) }),
	}
	if words[3] == "consumer" {
		options = append(options, serverSide()...)
	} else {
		options = append(options, kgo.Balancers(balancers[words[3]]))
	}
	if strings.HasPrefix(words[2], "^") {
		options = append(options, kgo.ConsumeRegex())
	}
	if len(words) > 4 {
		options = append(options, kgo.InstanceID(words[4]))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	for stopped.Err() == nil {
		fetches := client.PollFetches(stopped)
		fetches.EachRecord(func(record *kgo.Record) { fmt.Println("R", string(record.Value)) })
		if !fetches.Empty() {
			if err := client.CommitUncommittedOffsets(context.Background()); err != nil {
				fmt.Println("E", err)
			}
		}
		client.AllowRebalance()
	}
	client.Close()
	return nil
}
