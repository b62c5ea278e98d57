package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	kad "github.com/libp2p/go-libp2p-kad-dht"
)

// newIpnsRecord signs a record with the key of this peer; the arguments are SEQUENCE PATH.
func newIpnsRecord(d *kad.IpfsDHT, arguments string) (fields, error) {
	var sequence uint64
	var text string
	if _, err := fmt.Sscan(arguments, &sequence, &text); err != nil {
		return nil, err
	}
	target, err := path.NewPath(text)
	if err != nil {
		return nil, err
	}
	key := d.Host().Peerstore().PrivKey(d.PeerID())
	record, err := ipns.NewRecord(key, target, sequence, time.Now().Add(time.Hour), time.Minute)
	if err != nil {
		return nil, err
	}
	encoded, err := ipns.MarshalRecord(record)
	return fields{
		"name":   ipns.NameFromPeer(d.PeerID()).String(),
		"record": base64.StdEncoding.EncodeToString(encoded),
	}, err
}

// publishIpns stores a record in the DHT; the arguments are NAME RECORD.
func publishIpns(ctx context.Context, d *kad.IpfsDHT, arguments string) error {
	nameText, recordText, _ := strings.Cut(arguments, " ")
	name, err := ipns.NameFromString(nameText)
	if err != nil {
		return err
	}
	encoded, err := base64.StdEncoding.DecodeString(recordText)
	if err != nil {
		return err
	}
	return d.PutValue(ctx, string(name.RoutingKey()), encoded)
}

// resolveIpns returns the path of the best valid record of a name.
func resolveIpns(ctx context.Context, d *kad.IpfsDHT, nameText string) (fields, error) {
	name, err := ipns.NameFromString(nameText)
	if err != nil {
		return nil, err
	}
	encoded, err := d.GetValue(ctx, string(name.RoutingKey()))
	if err != nil {
		return nil, err
	}
	record, err := ipns.UnmarshalRecord(encoded)
	if err != nil {
		return nil, err
	}
	target, err := record.Value()
	if err != nil {
		return nil, err
	}
	return fields{"path": target.String()}, nil
}
