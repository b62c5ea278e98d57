// Command peer is a WebTransport client on go-libp2p 0.36, which speaks the same draft as Chromium.
//
// ../README.md describes its command line. The files that are links are shared with the current go peer.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	webtransport "github.com/libp2p/go-libp2p/p2p/transport/webtransport"
)

const (
	exitFailed = 1
	exitUsage  = 2
	usage      = `usage: peer go-0.36 listen [--seed ADDR] [--topic T]
       peer go-0.36 dial ADDR ping [--count N] | identify | echo [--bytes N]`
)

type options struct {
	address string // the address to dial, or the seed
	probe   string // empty for the command listen
	topic   string
	count   int
	bytes   int64
}

func main() {
	o, err := parse(os.Args[1:])
	if err != nil {
		fmt.Fprintf(os.Stderr, "peer: %v\n%s\n", err, usage)
		os.Exit(exitUsage)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	if o.probe == "" {
		err = listen(ctx, o)
	} else {
		err = dial(ctx, o)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "peer:", err)
		os.Exit(exitFailed)
	}
}

func parse(args []string) (*options, error) {
	o := &options{}
	flags := flag.NewFlagSet("peer", flag.ContinueOnError)
	switch {
	case len(args) >= 1 && args[0] == "listen":
		flags.StringVar(&o.address, "seed", "", "the peer to dial")
		flags.StringVar(&o.topic, "topic", "", "the topic to join")
		return o, flags.Parse(args[1:])
	case len(args) >= 3 && args[0] == "dial":
		o.address, o.probe = args[1], args[2]
		flags.IntVar(&o.count, "count", 3, "the number of pings")
		flags.Int64Var(&o.bytes, "bytes", 64<<20, "the size of the echo")
		return o, flags.Parse(args[3:])
	}
	return nil, errors.New("name a command: listen or dial")
}

// newHost starts a host whose only transport is WebTransport.
func newHost(*options) (host.Host, error) {
	return libp2p.New(
		libp2p.Transport(webtransport.New),
		libp2p.NoListenAddrs,
		libp2p.DisableMetrics(),
		libp2p.ResourceManager(&network.NullResourceManager{}),
	)
}

// connect dials an address that ends in /p2p/ID.
func connect(ctx context.Context, h host.Host, address string) (peer.ID, error) {
	info, err := peer.AddrInfoFromString(address)
	if err != nil {
		return "", err
	}
	return info.ID, h.Connect(ctx, *info)
}
