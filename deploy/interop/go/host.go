package main

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/pnet"
	"github.com/libp2p/go-libp2p/p2p/host/observedaddrs"
	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/security/noise"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
	quic "github.com/libp2p/go-libp2p/p2p/transport/quic"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"
	webrtc "github.com/libp2p/go-libp2p/p2p/transport/webrtc"
	"github.com/libp2p/go-libp2p/p2p/transport/websocket"
	webtransport "github.com/libp2p/go-libp2p/p2p/transport/webtransport"
)

// newHost starts a host on TCP, WebSocket and Yamux, and on QUIC and WebRTC Direct if the network is not private, that listens at the given addresses, if any.
//
// Resource and connection managers are off: a test decides for itself how many connections it opens.
func newHost(o *options, listen ...string) (host.Host, error) {
	key, err := privateKey(o.keySeed)
	if err != nil {
		return nil, err
	}
	networkKey, err := privateNetwork(o.psk)
	if err != nil {
		return nil, err
	}
	security := libp2p.Security(noise.ID, noise.New)
	if o.security == "tls" {
		security = libp2p.Security(libp2ptls.ID, libp2ptls.New)
	}
	addresses := libp2p.NoListenAddrs
	if len(listen) > 0 {
		addresses = libp2p.ListenAddrStrings(listen...)
	}
	transports := []libp2p.Option{libp2p.Transport(tcp.NewTCPTransport), libp2p.Transport(websocket.New)}
	if networkKey == nil {
		transports = append(transports, libp2p.Transport(quic.NewTransport), libp2p.Transport(webrtc.New, webrtc.WithDialerVersion(o.webrtc)))
	}
	if o.command == "bench" || strings.Contains(o.address+strings.Join(o.seeds, " "), "/webrtc-direct") {
		// The default of 5 s for a local address is too short for four handshakes on a busy machine or a lossy path.
		transports = append(transports, libp2p.SwarmOpts(swarm.WithDialTimeout(time.Minute), swarm.WithDialTimeoutLocal(time.Minute)))
	}
	if strings.Contains(strings.Join(listen, " "), "/webtransport") {
		transports = append(transports, libp2p.Transport(webtransport.New))
	}
	relay := libp2p.EnableRelay()
	if o.relay {
		relay = libp2p.ChainOptions(relay, libp2p.EnableRelayService(), libp2p.ForceReachabilityPublic())
	}
	nat := libp2p.EnableAutoNATv2()
	switch o.nat {
	case "on":
		nat = libp2p.ChainOptions(nat, libp2p.EnableHolePunching())
		observedaddrs.ActivationThresh = 1 // in place of four observers
	case "v1":
		nat = libp2p.EnableNATService()
	}
	return libp2p.New(
		libp2p.Identity(key),
		libp2p.PrivateNetwork(networkKey),
		libp2p.ChainOptions(transports...),
		security,
		libp2p.Muxer(yamux.ID, yamux.DefaultTransport),
		libp2p.UserAgent("go-libp2p/"+libraryVersion()),
		relay,
		nat,
		libp2p.DisableMetrics(),
		libp2p.ResourceManager(&network.NullResourceManager{}),
		libp2p.ConnectionManager(connmgr.NullConnMgr{}),
		addresses,
	)
}

// privateKey is fresh, or the Ed25519 key whose 32 secret bytes are the SHA-256 of the seed's decimal text.
func privateKey(seed string) (crypto.PrivKey, error) {
	if seed == "" {
		key, _, err := crypto.GenerateEd25519Key(rand.Reader)
		return key, err
	}
	secret := sha256.Sum256([]byte(seed))
	return crypto.UnmarshalEd25519PrivateKey(ed25519.NewKeyFromSeed(secret[:]))
}

// privateNetwork reads the key of a private network; there is none without a file.
func privateNetwork(file string) (pnet.PSK, error) {
	if file == "" {
		return nil, nil
	}
	content, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	return pnet.DecodeV1PSK(content)
}

func libraryVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, module := range info.Deps {
			if module.Path == "github.com/libp2p/go-libp2p" {
				return module.Version[1:]
			}
		}
	}
	return "unknown"
}

// connect dials an address that ends in /p2p/ID and returns that ID once the connection is identified.
func connect(ctx context.Context, h host.Host, address string) (peer.ID, error) {
	info, err := peer.AddrInfoFromString(address)
	if err != nil {
		return "", err
	}
	return info.ID, h.Connect(ctx, *info)
}
