package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"time"

	pubsub "github.com/libp2p/go-libp2p-pubsub"
	"github.com/libp2p/go-libp2p/core/host"
)

const (
	meshPeers    = 20
	meshWindow   = 32
	meshPatience = 10 * time.Second
)

// mesh is the peers of a measurement of gossipsub.
type mesh struct {
	routers    []*gossip
	epoch      time.Time
	latencies  chan int64
	deliveries atomic.Int64
	whole      chan struct{} // once for as many deliveries as a message has
}

// newMesh starts the peers and connects them as edges such as 0-7 say.
func newMesh(ctx context.Context, o options, signed bool, edges []string) (*mesh, error) {
	o.signed = signed
	m := &mesh{epoch: time.Now(), latencies: make(chan int64, 1<<20), whole: make(chan struct{}, 1<<20)}
	var hosts []host.Host
	for range meshPeers {
		h, err := newHost(&o, o.listen...)
		if err != nil {
			return nil, err
		}
		g, err := newGossip(ctx, h, &o)
		if err != nil {
			return nil, err
		}
		topic, err := g.topic(benchTopic)
		if err != nil {
			return nil, err
		}
		messages, err := topic.Subscribe(pubsub.WithBufferSize(queueSize))
		if err != nil {
			return nil, err
		}
		go m.listen(g, messages)
		hosts, m.routers = append(hosts, h), append(m.routers, g)
	}
	for _, edge := range edges {
		var from, to int
		if _, err := fmt.Sscanf(edge, "%d-%d", &from, &to); err != nil {
			return nil, err
		}
		if err := hosts[from].Connect(ctx, *host.InfoFromHost(hosts[to])); err != nil {
			return nil, err
		}
	}
	time.Sleep(3 * time.Second)
	return m, nil
}

func (m *mesh) listen(g *gossip, messages *pubsub.Subscription) {
	for {
		message, err := messages.Next(g.ctx)
		if err != nil {
			return
		}
		if message.ReceivedFrom != g.self {
			m.latencies <- int64(time.Since(m.epoch)) - int64(binary.BigEndian.Uint64(message.Data))
			if m.deliveries.Add(1)%(meshPeers-1) == 0 {
				m.whole <- struct{}{}
			}
		}
	}
}

// spread has the peers publish in turn: at a rate a second, or for 0 as fast as all take it.
func (m *mesh) spread(ctx context.Context, bytes, count, rate int) (fields, error) {
	start, awaited := time.Now(), 0
	for i := range count {
		if rate > 0 {
			time.Sleep(time.Duration(i)*time.Second/time.Duration(rate) - time.Since(start))
		} else if i >= meshWindow && m.await() {
			awaited++
		}
		data := make([]byte, bytes)
		binary.BigEndian.PutUint64(data, uint64(time.Since(m.epoch)))
		if err := m.routers[i%meshPeers].topics[benchTopic].Publish(ctx, data); err != nil {
			return nil, err
		}
	}
	for awaited < count && m.await() {
		awaited++
	}
	each := []int64{}
	for len(m.latencies) > 0 {
		if nanos := <-m.latencies; rate > 0 {
			each = append(each, nanos)
		}
	}
	var duplicates int64
	for _, g := range m.routers {
		duplicates += g.mesh.duplicates.Swap(0)
	}
	return fields{"deliveries": m.deliveries.Swap(0), "duplicates": duplicates, "eachNanos": each}, nil
}

func (m *mesh) await() bool {
	select {
	case <-m.whole:
		return true
	case <-time.After(meshPatience):
		return false
	}
}
