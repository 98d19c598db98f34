// A member of a group with sarama: see groups.py for what it prints.
//
//	sarama BOOTSTRAP GROUP TOPIC ASSIGNOR [INSTANCE]
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"sort"
	"strings"
	"syscall"
	"time"

	"github.com/IBM/sarama"
)

var balancers = map[string]sarama.BalanceStrategy{
	"range":      sarama.NewBalanceStrategyRange(),
	"roundrobin": sarama.NewBalanceStrategyRoundRobin(),
	"sticky":     sarama.NewBalanceStrategySticky(),
}

// reader prints what it has and what it reads, and commits that.
type reader struct{}

func (reader) Setup(session sarama.ConsumerGroupSession) error {
	names := []string{}
	for topic, numbers := range session.Claims() {
		for _, number := range numbers {
			names = append(names, fmt.Sprintf("%s/%d", topic, number))
		}
	}
	sort.Strings(names)
	fmt.Println("A", strings.Join(names, " "))
	return nil
}

func (reader) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (reader) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case message, more := <-claim.Messages():
			if !more {
				return nil
			}
			fmt.Println("R", string(message.Value))
			session.MarkMessage(message, "")
			// A commit waits behind the fetch that the same connection has under way: not one for each record.
			if len(claim.Messages()) == 0 {
				session.Commit()
			}
		case <-session.Context().Done():
			return nil
		}
	}
}

func options(words []string, session time.Duration) *sarama.Config {
	config := sarama.NewConfig()
	config.Version = sarama.MaxVersion
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Enable = false
	config.Consumer.Return.Errors = true
	config.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{balancers[words[3]]}
	config.Consumer.Group.Session.Timeout = session
	config.Consumer.Group.Heartbeat.Interval = 500 * time.Millisecond
	config.Metadata.RefreshFrequency = time.Second
	if len(words) > 4 {
		config.Consumer.Group.InstanceId = words[4]
	}
	return config
}

func member(words []string) error {
	stopped, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	timeout, err := time.ParseDuration(os.Getenv("SESSION_MS") + "ms")
	if err != nil {
		return err
	}
	group, err := sarama.NewConsumerGroup(strings.Split(words[0], ","), words[1], options(words, timeout))
	if err != nil {
		return err
	}
	go func() {
		for err := range group.Errors() {
			fmt.Println("E", err)
		}
	}()
	for stopped.Err() == nil {
		err := group.Consume(stopped, []string{words[2]}, reader{})
		if errors.Is(err, sarama.ErrClosedConsumerGroup) {
			return nil
		}
	}
	return group.Close()
}

func main() {
	if err := member(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
