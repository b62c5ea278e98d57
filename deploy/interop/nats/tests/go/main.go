// Command natscheck uses a NATS server or a Kaiku gateway through the official Go client.
//
//	natscheck scenario URL
//	natscheck failover URL,URL
//	natscheck differential REFERENCE,URL,URL SEED…
//	natscheck core URL[,URL] BYTES SECONDS
//	natscheck stored URL BYTES SECONDS
//	natscheck queue URL BYTES SECONDS
//	natscheck idle URL CLIENTS
package main

import (
	"context"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
)

const timeout = 20 * time.Second

var ctx = context.Background()

func main() {
	if len(os.Args) < 3 {
		log.Fatal("usage: natscheck MODE URL [NUMBER…]")
	}
	url := os.Args[2]
	switch os.Args[1] {
	case "scenario":
		scenario(must(nats.Connect(url, nats.Timeout(timeout))))
	case "failover":
		failover(url)
	case "differential":
		differential(url, os.Args[3:])
	case "core":
		measureCore(url, argument(3), time.Duration(argument(4))*time.Second)
	case "stored":
		measureStored(url, argument(3), time.Duration(argument(4))*time.Second)
	case "queue":
		measureQueue(url, argument(3), time.Duration(argument(4))*time.Second)
	case "idle":
		holdIdle(url, argument(3))
	default:
		log.Fatalf("there is no mode %q", os.Args[1])
	}
}

func argument(index int) int {
	return must(strconv.Atoi(os.Args[index]))
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}
