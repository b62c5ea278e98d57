package main

import (
	"bufio"
	"context"
	"errors"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
)

// listen dials the seed, serves its substreams, and runs the commands of stdin concurrently.
func listen(ctx context.Context, o *options) error {
	h, err := newHost(o)
	if err != nil {
		return err
	}
	defer h.Close()
	h.SetStreamHandler(echoProtocol, serveEcho)
	h.SetStreamHandler(stallProtocol, stall)
	emit("ready", fields{"peerId": h.ID(), "addresses": []string{}})
	g := &gossip{}
	if o.topic != "" {
		if err := g.join(ctx, h, o.topic); err != nil {
			return err
		}
	}
	if o.address != "" {
		if _, err := connect(ctx, h, o.address); err != nil {
			return err
		}
	}
	go func() {
		for in := bufio.NewScanner(os.Stdin); in.Scan(); {
			line := in.Text()
			go func() {
				if err := run(ctx, h, g, strings.Fields(line)); err != nil {
					emitError(line, err)
				}
			}()
		}
	}()
	<-ctx.Done()
	return nil
}

func run(ctx context.Context, h host.Host, g *gossip, words []string) error {
	is := func(name string, arguments int) bool { return len(words) == arguments+1 && words[0] == name }
	switch {
	case is("peers", 0):
		emit("peers", fields{"connected": h.Network().Peers(), "mesh": g.mesh()})
		return nil
	case is("burst", 4):
		return g.burst(ctx, number(words[2]), words[3], number(words[4]))
	case is("first", 1):
		return first(ctx, words[1])
	case is("drain", 0):
		return drain()
	case is("echo", 2), is("reset", 2), is("flood", 3):
		id, err := peer.Decode(words[1])
		if err != nil {
			return err
		}
		return runOnPeer(ctx, h, id, words[0], words[2:])
	}
	return errors.New("unknown command: use peers, burst, first, echo, reset, flood or drain")
}

func runOnPeer(ctx context.Context, h host.Host, id peer.ID, command string, arguments []string) error {
	switch command {
	case "reset":
		return reset(ctx, h, id, arguments[0])
	case "flood":
		return flood(ctx, h, id, arguments[0], number(arguments[1]))
	}
	digest, err := echo(ctx, h, id, number(arguments[0]))
	if err == nil {
		emit("echoed", fields{"peerId": id, "bytes": number(arguments[0]), "sha256": digest})
	}
	return err
}

// first echoes one byte from a new host, which knows no other address of the remote peer.
func first(ctx context.Context, address string) error {
	h, err := newHost(nil)
	if err != nil {
		return err
	}
	defer h.Close()
	start := time.Now()
	id, err := connect(ctx, h, address)
	if err != nil {
		return err
	}
	if _, err := echo(ctx, h, id, 1); err != nil {
		return err
	}
	emit("answered", fields{"peerId": id, "millis": time.Since(start).Milliseconds()})
	return nil
}

// number returns 0 for a text that is not a number.
func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}
