package main

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
)

const (
	stallProtocol = "/stall/1.0.0"
	blockedAfter  = 2 * time.Second
)

// stalled holds the substreams that drain will read.
var stalled struct {
	sync.Mutex
	streams []network.Stream
}

func stall(s network.Stream) {
	stalled.Lock()
	defer stalled.Unlock()
	stalled.streams = append(stalled.streams, s)
	emit("stalled", fields{"protocol": s.Protocol()})
}

// drain reads the stalled substreams to their ends.
func drain() error {
	stalled.Lock()
	streams := stalled.streams
	stalled.streams = nil
	stalled.Unlock()
	var total int64
	for _, s := range streams {
		n, err := io.Copy(io.Discard, s)
		if err != nil {
			emit("aborted", fields{"protocol": s.Protocol(), "error": err.Error()})
		}
		total += n
		_ = s.Close()
	}
	emit("drained", fields{"bytes": total})
	return nil
}

// reset sends a byte, waits for a byte, and resets the substream.
func reset(ctx context.Context, h host.Host, id peer.ID, name string) error {
	s, err := h.NewStream(ctx, id, protocol.ID(name))
	if err != nil {
		return err
	}
	one := make([]byte, 1)
	if _, err := s.Write(one); err != nil {
		return err
	}
	if _, err := io.ReadFull(s, one); err != nil {
		return err
	}
	defer emit("reset", fields{"peerId": id})
	return s.Reset()
}

// flood writes zeros, and reports each write that blocks.
func flood(ctx context.Context, h host.Host, id peer.ID, name string, size int64) error {
	s, err := h.NewStream(ctx, id, protocol.ID(name))
	if err != nil {
		return err
	}
	var written atomic.Int64
	blocked := time.AfterFunc(blockedAfter, func() { emit("blocked", fields{"bytes": written.Load()}) })
	defer blocked.Stop()
	zeros := make([]byte, echoChunk)
	for written.Load() < size {
		n, err := s.Write(zeros[:min(echoChunk, size-written.Load())])
		if err != nil {
			return err
		}
		written.Add(int64(n))
		blocked.Reset(blockedAfter)
	}
	defer emit("flooded", fields{"peerId": id, "bytes": size})
	return s.CloseWrite()
}
