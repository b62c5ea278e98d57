// Command records is a client of /kaiku/records/1.0.0, as deploy/docs/reference/protocols.md specifies it, on go-libp2p's envelopes.
//
// Usage: records SERVER OWNER/NAME VALUE. It verifies and prints the entries of the record, and then stores the value in a
// record of its own. It prints one JSON event per line.
package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"io"
	"log"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/record"
	"google.golang.org/protobuf/encoding/protowire"
)

const (
	protocolID = "/kaiku/records/1.0.0"

	typeGet = 1
	typePut = 2

	statusOK      = 1
	statusInvalid = 3
)

// payload is a grant or an entry, as a libp2p record.
type payload struct {
	kind string
	data []byte
}

func (p *payload) Domain() string                 { return "kaiku-record-" + p.kind }
func (p *payload) Codec() []byte                  { return []byte("/kaiku/" + p.kind + "/1") }
func (p *payload) MarshalRecord() ([]byte, error) { return p.data, nil }

func (p *payload) UnmarshalRecord(data []byte) error {
	p.data = data
	return nil
}

// message holds the fields of a protobuf message by number.
type message struct {
	numbers map[protowire.Number]uint64
	bytes   map[protowire.Number][][]byte
}

func (m message) one(number protowire.Number) []byte {
	require(len(m.bytes[number]) == 1, "a field is missing or repeated")
	return m.bytes[number][0]
}

type client struct {
	host   host.Host
	server peer.ID
}

func main() {
	require(len(os.Args) == 4, "usage: records SERVER OWNER/NAME VALUE")
	server := must(peer.AddrInfoFromString(os.Args[1]))
	owner, name, _ := strings.Cut(os.Args[2], "/")
	c := client{must(libp2p.New(libp2p.NoListenAddrs)), server.ID}
	check(c.host.Connect(context.Background(), *server))
	c.read(must(peer.Decode(owner)), name)
	c.write(name, os.Args[3])
	check(c.host.Close())
}

func (c client) read(owner peer.ID, name string) {
	key := sha256.Sum256(slices.Concat([]byte("kaiku-record/1"), protowire.AppendBytes(nil, []byte(owner)), []byte(name)))
	response := c.request(numberField(1, typeGet), bytesField(2, key[:]))
	require(response.numbers[1] == statusOK, "the server has rejected the GET")
	require(len(response.bytes[3]) == len(response.bytes[4]), "the versions do not match the entries")
	for i, encoded := range response.bytes[4] {
		writer, signed := open("entry", encoded)
		entry := parse(signed)
		granter, granted := open("grant", entry.one(1))
		grant := parse(granted)
		require(granter == owner && string(grant.one(1)) == name, "the grant is for another record")
		require(peer.ID(grant.one(3)) == writer, "the grant is for another writer")
		timestamp := entry.numbers[2]
		require(grant.numbers[4] <= timestamp && timestamp < grant.numbers[5], "the timestamp lies outside the grant")
		hash := sha256.Sum256(signed)
		require(bytes.Equal(parse(response.bytes[3][i]).one(3), hash[:]), "the version has another hash")
		emit(map[string]any{
			"event": "entry", "slot": grant.numbers[2], "writer": writer, "timestampMs": timestamp, "value": string(entry.one(3)),
		})
	}
}

// write grants a slot to a new key, and stores an entry after one that the owner has forged.
func (c client) write(name, value string) {
	owner := c.host.Peerstore().PrivKey(c.host.ID())
	writer, _, err := crypto.GenerateKeyPair(crypto.Ed25519, 0)
	check(err)
	now := uint64(time.Now().UnixMilli())
	grant := seal("grant", owner,
		bytesField(1, []byte(name)), numberField(2, 255), bytesField(3, []byte(must(peer.IDFromPrivateKey(writer)))),
		numberField(4, now), numberField(5, now+1))
	put := func(signer crypto.PrivKey) uint64 {
		entry := seal("entry", signer, bytesField(1, grant), numberField(2, now), bytesField(3, []byte(value)))
		return c.request(numberField(1, typePut), bytesField(5, entry)).numbers[1]
	}
	require(put(owner) == statusInvalid, "the server has not rejected an entry by the wrong signer")
	require(put(writer) == statusOK, "the server has rejected a valid entry")
	emit(map[string]any{"event": "written", "record": c.host.ID().String() + "/" + name})
}

func (c client) request(fields ...[]byte) message {
	stream := must(c.host.NewStream(context.Background(), c.server, protocolID))
	must(stream.Write(protowire.AppendBytes(nil, slices.Concat(fields...))))
	check(stream.CloseWrite())
	response, length := protowire.ConsumeBytes(must(io.ReadAll(stream)))
	check(protowire.ParseError(length))
	return parse(response)
}

// open verifies an envelope, and returns its signer and its payload.
func open(kind string, encoded []byte) (peer.ID, []byte) {
	content := &payload{kind: kind}
	envelope := must(record.ConsumeTypedEnvelope(encoded, content))
	require(bytes.Equal(envelope.PayloadType, content.Codec()), "the envelope has another payload type")
	return must(peer.IDFromPublicKey(envelope.PublicKey)), content.data
}

func seal(kind string, signer crypto.PrivKey, fields ...[]byte) []byte {
	return must(must(record.Seal(&payload{kind, slices.Concat(fields...)}, signer)).Marshal())
}

func parse(data []byte) message {
	m := message{map[protowire.Number]uint64{}, map[protowire.Number][][]byte{}}
	for len(data) > 0 {
		number, kind, length := protowire.ConsumeTag(data)
		check(protowire.ParseError(length))
		data = data[length:]
		if kind == protowire.VarintType {
			m.numbers[number], length = protowire.ConsumeVarint(data)
		} else {
			var value []byte
			value, length = protowire.ConsumeBytes(data)
			m.bytes[number] = append(m.bytes[number], value)
		}
		check(protowire.ParseError(length))
		data = data[length:]
	}
	return m
}

func numberField(number protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(nil, number, protowire.VarintType), value)
}

func bytesField(number protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), value)
}

func emit(event map[string]any) {
	check(json.NewEncoder(os.Stdout).Encode(event))
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func require(condition bool, problem string) {
	if !condition {
		log.Fatal(problem)
	}
}
