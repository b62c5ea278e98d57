package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ipfs/go-cid"
	kad "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"
)

const (
	dhtPrefix  = "/kaiku" // of /kaiku/kad/1.0.0
	dhtTimeout = 20 * time.Second
)

var errNotFound = errors.New("not found")

// newDht takes part in the DHT as a server or a client; there is none without a mode.
func newDht(h host.Host, mode string) (*kad.IpfsDHT, error) {
	if mode == "" {
		return nil, nil
	}
	role := kad.ModeClient
	if mode == "server" {
		role = kad.ModeServer
	}
	return kad.New(h,
		kad.ProtocolPrefix(dhtPrefix),
		kad.Mode(role),
		kad.NamespacedValidator("text", textValidator{}),
	)
}

// textValidator takes any value, and prefers the greatest.
type textValidator struct{}

func (textValidator) Validate(string, []byte) error { return nil }

func (textValidator) Select(_ string, values [][]byte) (int, error) {
	best := 0
	for i, value := range values {
		if bytes.Compare(value, values[best]) > 0 {
			best = i
		}
	}
	return best, nil
}

// askDht does one operation and prints its outcome.
func askDht(ctx context.Context, d *kad.IpfsDHT, op, rest string) {
	ctx, cancel := context.WithTimeout(ctx, dhtTimeout)
	defer cancel()
	answer, err := dhtAnswer(ctx, d, op, rest)
	if err != nil {
		answer = fields{"error": err.Error()}
	}
	answer["op"], answer["ok"] = op, err == nil
	emit("dht", answer)
}

func dhtAnswer(ctx context.Context, d *kad.IpfsDHT, op, rest string) (fields, error) {
	if d == nil {
		return nil, errors.New("the DHT is off: use --dht server or --dht client")
	}
	switch op {
	case "dht-find-peer":
		id, err := peer.Decode(rest)
		if err != nil {
			return nil, err
		}
		found, err := d.FindPeer(ctx, id)
		if err == nil && len(found.Addrs) == 0 {
			err = errNotFound
		}
		return fields{"addresses": texts(found.Addrs)}, err
	case "dht-put":
		key, text, _ := strings.Cut(rest, " ")
		return fields{}, d.PutValue(ctx, key, []byte(text))
	case "dht-get":
		value, err := d.GetValue(ctx, rest)
		return fields{"value": string(value)}, err
	case "dht-provide":
		key, err := contentKey(rest)
		if err != nil {
			return nil, err
		}
		return fields{"cid": key.String()}, d.Provide(ctx, key, true)
	case "dht-add-providers":
		return fields{}, addProviders(ctx, d, rest)
	case "dht-ipns-record":
		return newIpnsRecord(d, rest)
	case "dht-ipns-publish":
		return fields{}, publishIpns(ctx, d, rest)
	case "dht-ipns-resolve":
		return resolveIpns(ctx, d, rest)
	case "dht-find-providers":
		key, err := contentKey(rest)
		if err != nil {
			return nil, err
		}
		provider, ok := <-d.FindProvidersAsync(ctx, key, 1)
		if !ok {
			return nil, errNotFound
		}
		return fields{"providers": []peer.ID{provider.ID}}, nil
	default:
		return nil, errors.New("unknown: use dht-find-peer, dht-put, dht-get, dht-provide, dht-find-providers, " +
			"dht-add-providers, dht-ipns-record, dht-ipns-publish or dht-ipns-resolve")
	}
}

// addProviders stores generated providers of a name locally; the arguments are NAME COUNT.
func addProviders(ctx context.Context, d *kad.IpfsDHT, arguments string) error {
	var name string
	var count int
	if _, err := fmt.Sscan(arguments, &name, &count); err != nil {
		return err
	}
	key, err := contentKey(name)
	if err != nil {
		return err
	}
	for i := range count {
		id, err := contentKey(strconv.Itoa(i))
		if err != nil {
			return err
		}
		provider := peer.AddrInfo{ID: peer.ID(id.Hash()), Addrs: d.Host().Addrs()}
		if err := d.ProviderStore().AddProvider(ctx, key.Hash(), provider); err != nil {
			return err
		}
	}
	return nil
}

// contentKey is the SHA-256 of a name as a CID.
func contentKey(name string) (cid.Cid, error) {
	digest, err := multihash.Sum([]byte(name), multihash.SHA2_256, -1)
	return cid.NewCidV1(cid.Raw, digest), err
}
