package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	kad "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/routing"
)

const (
	perfProtocol = "/perf/1.0.0"
	benchTopic   = "bench"
	requestBytes = 128
)

// bencher does the lines of a measurement.
type bencher struct {
	options *options
	host    host.Host
	mesh    *mesh
	dht     *kad.IpfsDHT
	dialers []host.Host
	details fields
}

// bench does what stdin says, one line after the other, and ends with it.
func bench(ctx context.Context, o *options) error {
	h, err := newHost(o, o.listen...)
	if err != nil {
		return err
	}
	defer h.Close()
	h.SetStreamHandler(echoProtocol, serveEcho)
	h.SetStreamHandler(perfProtocol, servePerf)
	if _, err := newGossip(ctx, h, o); err != nil {
		return err
	}
	b := &bencher{options: o, host: h}
	emit("ready", fields{"address": h.Addrs()[0].String() + "/p2p/" + h.ID().String()})
	in := bufio.NewScanner(os.Stdin)
	for in.Scan() {
		took, err := b.run(ctx, strings.Fields(in.Text()))
		if err != nil {
			emit("error", fields{"message": err.Error()})
		} else {
			answer := fields{"nanos": took.Nanoseconds()}
			maps.Copy(answer, b.details)
			emit("took", answer)
		}
	}
	return nil
}

func (b *bencher) run(ctx context.Context, words []string) (time.Duration, error) {
	if len(words) == 0 {
		return 0, errors.New("an empty line")
	}
	count, _ := strconv.Atoi(words[len(words)-1])
	b.details = nil
	start := time.Now()
	var err error
	switch words[0] {
	case "perf":
		err = b.perf(ctx, words[1], int64(count))
	case "echo":
		var id peer.ID
		if id, err = connect(ctx, b.host, words[1]); err == nil {
			start = time.Now()
			_, err = echo(ctx, b.host, id, int64(count))
		}
	case "dialers":
		err = b.makeDialers(count)
	case "handshakes":
		return b.handshakes(ctx, words[1])
	case "requests":
		total, _ := strconv.Atoi(words[2])
		err = b.requests(ctx, words[1], total, count)
	case "mesh":
		b.mesh, err = newMesh(ctx, *b.options, words[1] == "sign", words[2:])
	case "spread":
		bytes, _ := strconv.Atoi(words[1])
		messages, _ := strconv.Atoi(words[2])
		b.details, err = b.mesh.spread(ctx, bytes, messages, count)
	case "dht":
		servers, _ := strconv.Atoi(words[1])
		err = b.joinDht(ctx, servers, words[2:])
	case "lookups":
		err = b.lookups(ctx, count)
	case "settle":
		debug.FreeOSMemory()
		var memory runtime.MemStats
		runtime.ReadMemStats(&memory)
		b.details = fields{"heapBytes": memory.HeapAlloc}
	default:
		err = fmt.Errorf("a %s is not known", words[0])
	}
	return time.Since(start), err
}

// perf sends so many bytes on one stream, and takes as many when the other side has them.
func (b *bencher) perf(ctx context.Context, address string, size int64) error {
	id, err := connect(ctx, b.host, address)
	if err != nil {
		return err
	}
	s, err := b.host.NewStream(ctx, id, perfProtocol)
	if err != nil {
		return err
	}
	if err := binary.Write(s, binary.BigEndian, size); err != nil {
		return err
	}
	chunk := make([]byte, echoChunk)
	for left := size; left > 0; left -= int64(len(chunk)) {
		if _, err := s.Write(chunk[:min(left, int64(len(chunk)))]); err != nil {
			return err
		}
	}
	if err := s.CloseWrite(); err != nil {
		return err
	}
	received, err := discard(s)
	if err == nil && received != size {
		err = fmt.Errorf("%d of %d bytes came back", received, size)
	}
	return err
}

func discard(s network.Stream) (int64, error) {
	return io.CopyBuffer(struct{ io.Writer }{io.Discard}, struct{ io.Reader }{s}, make([]byte, echoChunk))
}

// servePerf takes what comes and then sends as many bytes as the first eight say.
func servePerf(s network.Stream) {
	header := make([]byte, 8)
	if _, err := io.ReadFull(s, header); err != nil {
		_ = s.Reset()
		return
	}
	if _, err := discard(s); err != nil {
		_ = s.Reset()
		return
	}
	chunk := make([]byte, echoChunk)
	for left := binary.BigEndian.Uint64(header); left > 0; {
		n, err := s.Write(chunk[:min(left, uint64(len(chunk)))])
		if err != nil {
			return
		}
		left -= uint64(n)
	}
	_ = s.Close()
}

// makeDialers makes hosts with keys of their own, in place of those before.
func (b *bencher) makeDialers(count int) error {
	for _, h := range b.dialers {
		_ = h.Close()
	}
	b.dialers = nil
	for range count {
		h, err := newHost(b.options)
		if err != nil {
			return err
		}
		b.dialers = append(b.dialers, h)
	}
	return nil
}

// handshakes connects the dialers, one after the other, and has each ask once; how long it took to connect.
func (b *bencher) handshakes(ctx context.Context, address string) (time.Duration, error) {
	var connecting, answered time.Duration
	for _, h := range b.dialers {
		start := time.Now()
		id, err := connect(ctx, h, address)
		if err != nil {
			return 0, err
		}
		connecting += time.Since(start)
		if err := ask(ctx, h, id); err != nil {
			return 0, err
		}
		answered += time.Since(start)
	}
	b.details = fields{"answeredNanos": answered.Nanoseconds()}
	return connecting, nil
}

// requests asks on one connection, each time on a new stream, with so many under way.
func (b *bencher) requests(ctx context.Context, address string, count, atOnce int) error {
	id, err := connect(ctx, b.host, address)
	if err != nil {
		return err
	}
	each := make([]int64, count)
	var begun atomic.Int64
	done := make(chan error)
	for range atOnce {
		go func() {
			var err error
			for i := begun.Add(1); i <= int64(count) && err == nil; i = begun.Add(1) {
				start := time.Now()
				err = ask(ctx, b.host, id)
				each[i-1] = time.Since(start).Nanoseconds()
			}
			done <- err
		}()
	}
	for range atOnce {
		err = errors.Join(err, <-done)
	}
	b.details = fields{"eachNanos": each}
	return err
}

// ask sends a question on a new stream, and takes the answer.
func ask(ctx context.Context, h host.Host, id peer.ID) error {
	s, err := h.NewStream(ctx, id, echoProtocol)
	if err != nil {
		return err
	}
	if _, err := s.Write(make([]byte, requestBytes)); err != nil {
		return err
	}
	if err := s.CloseWrite(); err != nil {
		return err
	}
	answer, err := io.ReadAll(s)
	if err != nil || len(answer) != requestBytes {
		return fmt.Errorf("an answer of %d bytes: %w", len(answer), err)
	}
	return s.Close()
}

// joinDht starts so many servers of a DHT that begin with a seed, or else with the first of them.
func (b *bencher) joinDht(ctx context.Context, count int, seed []string) error {
	servers := make([]*kad.IpfsDHT, 0, count)
	for range count {
		h, err := newHost(b.options, b.options.listen...)
		if err != nil {
			return err
		}
		d, err := newDht(h, "server")
		if err != nil {
			return err
		}
		if len(seed) == 0 {
			seed = []string{h.Addrs()[0].String() + "/p2p/" + h.ID().String()}
		} else if _, err := connect(ctx, h, seed[0]); err != nil {
			return err
		}
		servers = append(servers, d)
	}
	for _, d := range servers {
		if err := <-d.RefreshRoutingTable(); err != nil && count > 1 {
			return err
		}
	}
	b.dht = servers[0]
	b.details = fields{"address": seed[0]}
	return nil
}

// lookups searches for the servers nearest to so many random keys, one after the other.
func (b *bencher) lookups(ctx context.Context, count int) error {
	questions := 0
	for range count {
		searching, cancel := context.WithCancel(ctx)
		searching, events := routing.RegisterForQueryEvents(searching)
		counted := make(chan int)
		go func() {
			asked := 0
			for event := range events {
				if event.Type == routing.SendingQuery {
					asked++
				}
			}
			counted <- asked
		}()
		key := make([]byte, 32)
		_, _ = rand.Read(key)
		_, err := b.dht.GetClosestPeers(searching, string(key))
		cancel()
		questions += <-counted
		if err != nil {
			return err
		}
	}
	b.details = fields{"questions": questions}
	return nil
}
