package main

import (
	"fmt"
	"log"
	"strconv"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// failover publishes and consumes through the first of two gateways, and prints "loaded" when that should be killed.
// It fails unless each event is then stored once, and consumed.
func failover(urls string) {
	const publishers, each = 16, 1000
	connect := func() (*nats.Conn, jetstream.JetStream) {
		client := must(nats.Connect(urls, nats.DontRandomize(), nats.MaxReconnects(-1), nats.Timeout(timeout)))
		return client, must(jetstream.New(client))
	}
	publisher, js := connect()
	_, consuming := connect()
	stream := must(js.CreateStream(ctx, jetstream.StreamConfig{Name: "failover", Subjects: []string{"failover.>"}}))
	consumed := make(chan string, 1000)
	consumer := must(consuming.CreateConsumer(ctx, "failover", jetstream.ConsumerConfig{Durable: "billing"}))
	must(consumer.Consume(func(message jetstream.Msg) {
		consumed <- string(message.Data())
		check(message.Ack())
	}))

	var running sync.WaitGroup
	for first := 0; first < publishers*each; first += each {
		running.Go(func() {
			for number := first; number < first+each; number++ {
				id := strconv.Itoa(number)
				for attempt := 1; ; attempt++ {
					_, err := js.Publish(ctx, "failover.placed", []byte(id), jetstream.WithMsgID(id))
					if err == nil {
						break
					} else if attempt == 10 {
						log.Panic(err)
					}
				}
			}
		})
	}
	distinct, deliveries := map[string]bool{}, 0
	for len(distinct) < publishers*each {
		select {
		case id := <-consumed:
			distinct[id] = true
			if deliveries++; deliveries == publishers*each/4 {
				fmt.Println("loaded")
			}
		case <-time.After(time.Minute):
			log.Panicf("only %d events were consumed", len(distinct))
		}
	}
	running.Wait()

	must(js.Publish(ctx, "failover.end", nil))
	stored := map[string]int{}
	messages := must(must(stream.OrderedConsumer(ctx, jetstream.OrderedConsumerConfig{})).Messages())
	for message := must(messages.Next()); message.Subject() != "failover.end"; message = must(messages.Next()) {
		if stored[string(message.Data())]++; stored[string(message.Data())] > 1 {
			log.Panicf("the event %s is stored twice", message.Data())
		}
	}
	if len(stored) != publishers*each || publisher.Stats().Reconnects == 0 {
		log.Panicf("%d events are stored after %d reconnections", len(stored), publisher.Stats().Reconnects)
	}
	fmt.Printf("%d events are stored once, and were consumed in %d deliveries\n", len(stored), deliveries)
}
