// Produces the lines of standard input, or prints a topic's records as a member of a group. See docs/clients.md.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func connect(options ...kgo.Opt) (*kgo.Client, error) {
	pem, err := os.ReadFile(os.Getenv("KAFKA_CA_FILE"))
	if err != nil {
		return nil, fmt.Errorf("KAFKA_CA_FILE: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, errors.New("KAFKA_CA_FILE contains no certificate")
	}
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: 3 * time.Second}, Config: &tls.Config{RootCAs: roots}}
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dialer.DialContext(ctx, network, address)
		if errors.Is(err, context.DeadlineExceeded) {
			// franz-go looks for a new group coordinator after a dial error, but not after a handshake timeout.
			err = &net.OpError{Op: "dial", Net: network, Err: err}
		}
		return conn, err
	}
	client, err := kgo.NewClient(append(options,
		kgo.SeedBrokers(strings.Split(os.Getenv("KAFKA_BOOTSTRAP"), ",")...),
		kgo.SASL(scram.Auth{User: os.Getenv("KAFKA_USER"), Pass: os.Getenv("KAFKA_PASSWORD")}.AsSha512Mechanism()),
		// Give up on a silent node soon, and ask another for the new leader.
		kgo.Dialer(dial),
		kgo.RequestTimeoutOverhead(2*time.Second),
		kgo.ProduceRequestTimeout(2*time.Second),
		kgo.FetchMaxWait(time.Second),
		kgo.MetadataMinAge(time.Second),
	)...)
	if err != nil {
		return nil, err
	}
	// Report a wrong password or certificate now: later the client would keep trying.
	if err := client.Ping(context.Background()); err != nil {
		client.Close()
		return nil, err
	}
	return client, nil
}

func produce(topic string) error {
	client, err := connect(
		kgo.DefaultProduceTopic(topic),
		kgo.RequiredAcks(kgo.AllISRAcks()), // idempotence is on by default
		kgo.RecordDeliveryTimeout(2*time.Minute),
	)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<20) // the default refuses lines above 64 KiB
	for ctx.Err() == nil && lines.Scan() {
		client.Produce(ctx, kgo.StringRecord(lines.Text()), func(_ *kgo.Record, err error) {
			if err != nil {
				fail(err)
			}
		})
	}
	return errors.Join(client.Flush(context.Background()), context.Cause(ctx), lines.Err())
}

func consume(topic, group string) error {
	client, err := connect(
		kgo.ConsumeTopics(topic),
		kgo.ConsumerGroup(group),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), // the default also returns aborted records
		// Commit only what MarkCommitRecords has marked: periodically and before a rebalance.
		kgo.AutoCommitMarks(),
		kgo.BlockRebalanceOnPoll(),
	)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	defer client.CloseAllowingRebalance() // runs before stop, so a second signal does not interrupt it
	for {
		fetches := client.PollRecords(ctx, 500)
		if ctx.Err() != nil {
			return client.CommitMarkedOffsets(context.Background())
		}
		for _, failure := range fetches.Errors() {
			if isDenied(failure.Err) {
				return failure.Err
			}
			log.Print(failure.Err) // the client retries, or joins the group again
		}
		for record := range fetches.RecordsAll() {
			if _, err := fmt.Printf("%s\n", record.Value); err != nil { // process the record here
				return err
			}
			client.MarkCommitRecords(record)
		}
		client.AllowRebalance()
	}
}

func isDenied(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed) ||
		errors.Is(err, kerr.SaslAuthenticationFailed)
}

func main() {
	var err error
	switch args := os.Args[1:]; {
	case len(args) == 2 && args[0] == "produce":
		err = produce(args[1])
	case len(args) == 3 && args[0] == "consume":
		err = consume(args[1], args[2])
	default:
		err = errors.New("usage: client produce TOPIC | consume TOPIC GROUP")
	}
	if err != nil {
		log.Fatal(err)
	}
}
