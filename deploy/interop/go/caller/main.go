// Command caller signals one call to a persona, as deploy/docs/reference/protocols.md specifies it, with Go's own HPKE.
//
// Usage: caller CARD CHANNEL. The channel is stdin, with one message per line in hex, and stdout, with JSON events.
package main

import (
	"bufio"
	"bytes"
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/hpke"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"log"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/multiformats/go-multiaddr"
	"google.golang.org/protobuf/encoding/protowire"
)

const (
	request = 1
	answer  = 2
	confirm = 3
	sync    = 4

	tagBytes       = 16
	plaintextBytes = 960
)

var kem = hpke.DHKEM(ecdh.X25519())

type call struct {
	info    []byte
	persona ed25519.PrivateKey
	callee  ed25519.PublicKey
	oneTime hpke.PrivateKey
	channel *bufio.Scanner
}

func main() {
	require(len(os.Args) == 3, "usage: caller CARD CHANNEL")
	callee, cardKey := readCard(os.Args[1])
	persona, transport := newKey(), newKey()
	c := call{[]byte("kaiku-call/1 " + os.Args[2]), persona, callee, must(kem.GenerateKey()), bufio.NewScanner(os.Stdin)}

	body := slices.Concat(number(1, request), field(2, public(persona)), field(3, []byte("weather")),
		field(4, c.oneTime.PublicKey().Bytes()))
	disclosed, previous := c.receive(answer, c.send(body, cardKey, nil, nil))
	body = slices.Concat(number(1, confirm), field(5, public(transport)))
	c.receive(sync, c.send(body, disclosed.bytes[4], previous, transport))
	emit("synced", "address", must(multiaddr.NewMultiaddrBytes(disclosed.bytes[7])).String())
}

// readCard verifies a card, and returns the persona's key and the card key.
func readCard(text string) (ed25519.PublicKey, []byte) {
	envelope := parse(must(base64.RawURLEncoding.DecodeString(strings.TrimPrefix(text, "kaiku-card:1:"))))
	persona := parse(envelope.bytes[1]).bytes[2]
	signed := delimited([]byte("kaiku-persona-card"), envelope.bytes[2], envelope.bytes[3])
	require(ed25519.Verify(persona, signed, envelope.bytes[5]), "the signature of the card is invalid")
	return persona, parse(envelope.bytes[3]).bytes[3]
}

// send publishes a message and returns its digest.
func (c *call) send(body, recipientKey, previous []byte, transport ed25519.PrivateKey) []byte {
	digest := c.digest(public(c.persona), c.callee, previous, body)
	now := uint64(time.Now().UnixMilli())
	signed := slices.Concat(field(1, body), number(2, now), field(3, ed25519.Sign(c.persona, statement(digest, now))))
	if transport != nil {
		signed = append(signed, field(4, ed25519.Sign(transport, proof(digest)))...)
	}
	plaintext := make([]byte, plaintextBytes)
	binary.BigEndian.PutUint16(plaintext, uint16(len(signed)))
	copy(plaintext[2:], signed)
	sealed := must(hpke.Seal(must(kem.NewPublicKey(recipientKey)), hpke.HKDFSHA256(), hpke.ChaCha20Poly1305(), c.info, plaintext))
	prefix := make([]byte, tagBytes)
	must(rand.Read(prefix))
	if previous != nil {
		prefix = tag(previous, 0, sealed)
	}
	emit("publish", "hex", hex.EncodeToString(append(prefix, sealed...)))
	return digest
}

// receive waits for the response to a message, verifies it, and returns its body and its digest.
func (c *call) receive(kind uint64, previous []byte) (message, []byte) {
	sealed := c.await(previous)
	plaintext := must(hpke.Open(c.oneTime, hpke.HKDFSHA256(), hpke.ChaCha20Poly1305(), c.info, sealed))
	require(len(plaintext) == plaintextBytes, "the message is not padded")
	signed := parse(plaintext[2:][:binary.BigEndian.Uint16(plaintext)])
	body := parse(signed.bytes[1])
	digest := c.digest(c.callee, public(c.persona), previous, signed.bytes[1])
	require(body.numbers[1] == kind, "the message is of another kind")
	require(ed25519.Verify(c.callee, statement(digest, signed.numbers[2]), signed.bytes[3]), "the persona has not signed")
	require(kind != answer || ed25519.Verify(body.bytes[5], proof(digest), signed.bytes[4]), "the transport identity has not signed")
	return body, digest
}

// await returns the next message that has a tag of the key, without that tag.
func (c *call) await(key []byte) []byte {
	for {
		require(c.channel.Scan(), "the channel has ended")
		received := must(hex.DecodeString(c.channel.Text()))
		for transmission := range byte(4) {
			if bytes.Equal(received[:tagBytes], tag(key, transmission, received[tagBytes:])) {
				return received[tagBytes:]
			}
		}
	}
}

func (c *call) digest(sender, recipient ed25519.PublicKey, previous, body []byte) []byte {
	sum := sha256.Sum256(append(delimited(c.info, peerID(sender), peerID(recipient), previous), body...))
	return sum[:]
}

func statement(digest []byte, issuedMs uint64) []byte {
	return binary.BigEndian.AppendUint64(append([]byte("kaiku-call/1 persona:"), digest...), issuedMs)
}

func proof(digest []byte) []byte {
	return append([]byte("kaiku-call/1 transport:"), digest...)
}

func tag(key []byte, transmission byte, sealed []byte) []byte {
	half := func(data []byte) []byte {
		mac := hmac.New(sha256.New, key)
		mac.Write(data)
		return mac.Sum(nil)[:tagBytes/2]
	}
	return slices.Concat(half([]byte{transmission}), half(sealed))
}

func peerID(key ed25519.PublicKey) []byte {
	return append([]byte{0x00, 0x24, 0x08, 0x01, 0x12, 0x20}, key...)
}

func newKey() ed25519.PrivateKey {
	_, key, err := ed25519.GenerateKey(nil)
	return must(key, err)
}

func public(key ed25519.PrivateKey) ed25519.PublicKey {
	return key.Public().(ed25519.PublicKey)
}

// message holds the last value of each field of a protobuf message.
type message struct {
	bytes   map[protowire.Number][]byte
	numbers map[protowire.Number]uint64
}

func parse(encoded []byte) message {
	m := message{map[protowire.Number][]byte{}, map[protowire.Number]uint64{}}
	for len(encoded) > 0 {
		name, kind, size := protowire.ConsumeTag(encoded)
		require(size > 0, "a field has no tag")
		encoded = encoded[size:]
		if kind == protowire.VarintType {
			m.numbers[name], size = protowire.ConsumeVarint(encoded)
		} else {
			m.bytes[name], size = protowire.ConsumeBytes(encoded)
		}
		require(size > 0, "a field is truncated")
		encoded = encoded[size:]
	}
	return m
}

func field(name protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, name, protowire.BytesType), value)
}

func number(name protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(nil, name, protowire.VarintType), value)
}

func delimited(parts ...[]byte) (joined []byte) {
	for _, part := range parts {
		joined = protowire.AppendBytes(joined, part)
	}
	return joined
}

func emit(event, key, value string) {
	require(json.NewEncoder(os.Stdout).Encode(map[string]string{"event": event, key: value}) == nil, "stdout is closed")
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func require(condition bool, problem string) {
	if !condition {
		log.Fatal(problem)
	}
}
