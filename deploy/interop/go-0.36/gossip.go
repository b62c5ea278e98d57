package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	pubsub "github.com/libp2p/go-libp2p-pubsub"
	pb "github.com/libp2p/go-libp2p-pubsub/pb"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
)

const queueLength = 1 << 14

// gossip is the one topic that the peer has joined, if any.
type gossip struct {
	topic   *pubsub.Topic
	grafted sync.Map // the peers of the mesh, as keys
}

// join subscribes to a topic, and prints the messages of other peers.
func (g *gossip) join(ctx context.Context, h host.Host, name string) error {
	router, err := pubsub.NewGossipSub(ctx, h, pubsub.WithEventTracer(g),
		pubsub.WithPeerOutboundQueueSize(queueLength), pubsub.WithValidateQueueSize(queueLength))
	if err != nil {
		return err
	}
	if g.topic, err = router.Join(name); err != nil {
		return err
	}
	messages, err := g.topic.Subscribe(pubsub.WithBufferSize(queueLength))
	if err != nil {
		return err
	}
	go func() {
		for {
			m, err := messages.Next(ctx)
			if err != nil {
				return
			}
			if m.GetFrom() != h.ID() {
				emit("message", fields{"topic": name, "from": m.GetFrom(), "bytes": len(m.Data), "data": printable(m.Data)})
			}
		}
	}()
	return nil
}

// Trace follows the mesh, which the router does not expose.
func (g *gossip) Trace(event *pb.TraceEvent) {
	switch event.GetType() {
	case pb.TraceEvent_GRAFT:
		g.grafted.Store(peer.ID(event.Graft.PeerID), true)
	case pb.TraceEvent_PRUNE:
		g.grafted.Delete(peer.ID(event.Prune.PeerID))
	}
}

func (g *gossip) mesh() map[string][]peer.ID {
	mesh := map[string][]peer.ID{}
	g.grafted.Range(func(id, _ any) bool {
		mesh[g.topic.String()] = append(mesh[g.topic.String()], id.(peer.ID))
		return true
	})
	return mesh
}

// burst publishes PREFIX-0 to PREFIX-(COUNT-1) at a steady rate.
func (g *gossip) burst(ctx context.Context, count int64, prefix string, perSecond int64) error {
	if g.topic == nil || perSecond <= 0 {
		return errors.New("burst needs --topic and a positive rate")
	}
	ticks := time.Tick(time.Second / time.Duration(perSecond))
	failed := 0
	for i := range count {
		<-ticks
		if err := g.topic.Publish(ctx, fmt.Appendf(nil, "%s-%d", prefix, i)); err != nil {
			failed++
		}
	}
	emit("burst", fields{"topic": g.topic.String(), "count": count, "failed": failed})
	return nil
}
