package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func requestToken(endpoint string) (oauth.Auth, error) {
	response, err := http.PostForm(endpoint, url.Values{"grant_type": {"client_credentials"}})
	if err != nil {
		return oauth.Auth{}, err
	}
	defer response.Body.Close()
	var answer struct {
		Token string `json:"access_token"`
	}
	err = json.NewDecoder(response.Body).Decode(&answer)
	return oauth.Auth{Token: answer.Token, Extensions: map[string]string{"trace": "1"}}, err
}

func mechanism(name, user, password string) sasl.Mechanism {
	switch name {
	case "OAUTHBEARER":
		return oauth.Oauth(func(context.Context) (oauth.Auth, error) { return requestToken(password) })
	case "PLAIN":
		return plain.Auth{User: user, Pass: password}.AsMechanism()
	case "SCRAM-SHA-256":
		return scram.Auth{User: user, Pass: password}.AsSha256Mechanism()
	default:
		return scram.Auth{User: user, Pass: password}.AsSha512Mechanism()
	}
}

// signIn is BOOTSTRAP MECHANISM USER PASSWORD; see clients/sign_in.py for what it prints.
func signIn(words []string) error {
	options := []kgo.Opt{kgo.SeedBrokers(words[0]), kgo.SASL(mechanism(words[1], words[2], words[3])),
		kgo.AllowAutoTopicCreation()}
	if authority := os.Getenv("AUTHORITY"); authority != "" {
		text, err := os.ReadFile(authority)
		if err != nil {
			return err
		}
		pool := x509.NewCertPool()
		pool.AppendCertsFromPEM(text)
		options = append(options, kgo.DialTLSConfig(&tls.Config{RootCAs: pool}))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	seconds, _ := strconv.Atoi(os.Getenv("WRITE_SECONDS"))
	limited, cancel := context.WithTimeout(context.Background(), time.Duration(20+seconds)*time.Second)
	defer cancel()
	err = client.Ping(limited)
	for end := time.Now().Add(time.Duration(seconds) * time.Second); err == nil; time.Sleep(100 * time.Millisecond) {
		err = client.ProduceSync(limited, &kgo.Record{Topic: "signed-in", Value: []byte("x")}).FirstErr()
		if time.Now().After(end) {
			break
		}
	}
	if err != nil {
		fmt.Println("refused", err)
		return nil
	}
	fmt.Println("in")
	return nil
}
