package main

import "github.com/twmb/franz-go/pkg/kgo"

// serverSide lets the server assign partitions (KIP-848).
func serverSide() []kgo.Opt {
	return []kgo.Opt{kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer())}
}
