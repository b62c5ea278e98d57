package main

import (
	"context"
	"encoding/json"
	"io"
	"strings"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
)

const (
	callProtocol = "/upper-case/1.0.0"
	maxCallBytes = 1 << 20
)

// serveCall answers a JSON string with that string in upper case.
func serveCall(s network.Stream) {
	text, err := readText(s)
	if err == nil {
		err = json.NewEncoder(s).Encode(strings.ToUpper(text))
	}
	if err != nil {
		_ = s.Reset()
		return
	}
	_ = s.Close()
}

// request runs the command "request PEERID TEXT".
func request(ctx context.Context, h host.Host, arguments string) error {
	name, text, _ := strings.Cut(arguments, " ")
	id, err := peer.Decode(name)
	if err != nil {
		return err
	}
	s, err := h.NewStream(ctx, id, callProtocol)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := json.NewEncoder(s).Encode(text); err != nil {
		return err
	}
	if err := s.CloseWrite(); err != nil {
		return err
	}
	response, err := readText(s)
	if err != nil {
		return err
	}
	emit("response", fields{"text": response})
	return nil
}

// readText reads a JSON string, which ends where the remote peer closes its direction.
func readText(s network.Stream) (string, error) {
	var text string
	data, err := io.ReadAll(io.LimitReader(s, maxCallBytes))
	if err == nil {
		err = json.Unmarshal(data, &text)
	}
	return text, err
}
