package main

import (
	"iter"
	"log/slog"
	"sync"
	"time"

	pubsub "github.com/libp2p/go-libp2p-pubsub"
	"github.com/libp2p/go-libp2p-pubsub/partialmessages"
	pb "github.com/libp2p/go-libp2p-pubsub/pb"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
)

// In this topic every partial message is sent back.
const partsTopic = "parts"

// strict is one version of gossipsub with all that it has, and scores in which any fault shows.
func (g *gossip) strict(o *options) []pubsub.Option {
	score := &pubsub.PeerScoreParams{
		Topics:                 map[string]*pubsub.TopicScoreParams{},
		AppSpecificScore:       func(peer.ID) float64 { return 0 },
		BehaviourPenaltyWeight: -100, BehaviourPenaltyDecay: 0.999,
		DecayInterval: time.Second, DecayToZero: 0.01,
	}
	for _, topic := range o.topics {
		score.Topics[topic] = &pubsub.TopicScoreParams{
			TopicWeight: 1, TimeInMeshQuantum: time.Second,
			FirstMessageDeliveriesWeight: 1, FirstMessageDeliveriesDecay: 0.999, FirstMessageDeliveriesCap: 10,
			InvalidMessageDeliveriesWeight: -100, InvalidMessageDeliveriesDecay: 0.999,
		}
	}
	params := pubsub.DefaultGossipSubParams()
	if o.meshless {
		params.D, params.Dlo, params.Dhi, params.Dout, params.Dscore = 0, 0, 0, 0, 0
	}
	var declined sync.Map
	return []pubsub.Option{
		pubsub.WithGossipSubParams(params),
		pubsub.WithGossipSubProtocols([]protocol.ID{protocol.ID("/meshsub/" + o.version + ".0")}, pubsub.GossipSubDefaultFeatures),
		pubsub.WithPeerExchange(true),
		pubsub.WithPeerScore(score, &pubsub.PeerScoreThresholds{GossipThreshold: -500, PublishThreshold: -1000, GraylistThreshold: -2500}),
		pubsub.WithPeerScoreInspect(func(scores map[peer.ID]float64) {
			for id, value := range scores {
				emit("score", fields{"peerId": id, "score": value})
			}
		}, time.Second/2),
		pubsub.WithAppSpecificRpcInspector(func(from peer.ID, rpc *pubsub.RPC) error {
			if len(rpc.GetControl().GetIdontwant()) > 0 {
				if _, before := declined.Swap(from, true); !before {
					emit("idontwant", fields{"peerId": from})
				}
			}
			if rpc.TestExtension != nil {
				emit("extension", fields{"peerId": from})
			}
			return nil
		}),
		pubsub.WithTestExtension(pubsub.TestExtensionConfig{}),
		pubsub.WithPartialMessagesExtension(&partialmessages.PartialMessagesExtension[bool]{
			Logger:       slog.Default(),
			OnEmitGossip: func(string, []byte, []peer.ID, map[peer.ID]bool) {},
			OnIncomingRPC: func(from peer.ID, _ map[peer.ID]bool, part *pb.PartialMessagesExtension) error {
				go g.sendBack(from, part)
				return nil
			},
		}),
	}
}

func (g *gossip) sendBack(to peer.ID, part *pb.PartialMessagesExtension) {
	action := partialmessages.PublishAction{EncodedPartialMessage: part.PartialMessage, EncodedPartsMetadata: part.PartsMetadata}
	err := pubsub.PublishPartial(g.router, partsTopic, part.GroupID,
		func(map[peer.ID]bool, func(peer.ID) bool) iter.Seq2[peer.ID, partialmessages.PublishAction] {
			return func(yield func(peer.ID, partialmessages.PublishAction) bool) { yield(to, action) }
		})
	if err != nil {
		emit("error", fields{"message": err.Error()})
	}
}
