package main

import (
	"fmt"
	"log"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// measureCore prints how many messages a second reach a subscriber on another connection. At most 4 MiB are under way.
func measureCore(url string, size int, duration time.Duration) {
	const windows = 8
	burst := (512 << 10) / (size + 32)
	urls := strings.Split(url, ",")
	publisher, subscriber := must(nats.Connect(urls[0])), must(nats.Connect(urls[len(urls)-1]))
	credit := make(chan bool, windows)
	received := 0
	must(subscriber.Subscribe("speed.>", func(*nats.Msg) {
		if received++; received%burst == 0 {
			<-credit
		}
	}))
	check(subscriber.Flush())
	time.Sleep(500 * time.Millisecond) // for the subscription to reach a second server
	acquire := func() {
		select {
		case credit <- true:
		case <-time.After(timeout):
			log.Panic("messages were lost")
		}
	}
	payload, sent, start := make([]byte, size), 0, time.Now()
	for ; time.Since(start) < duration; sent += burst {
		acquire()
		for range burst {
			check(publisher.Publish("speed.test", payload))
		}
	}
	for range windows {
		acquire()
	}
	fmt.Printf("%.0f\n", float64(sent)/time.Since(start).Seconds())
}

// measureStored prints how many messages a second a stream acknowledges, with up to 4,000 under way.
func measureStored(url string, size int, duration time.Duration) {
	js := must(jetstream.New(must(nats.Connect(url)),
		jetstream.WithPublishAsyncErrHandler(func(_ jetstream.JetStream, _ *nats.Msg, err error) { log.Panic(err) })))
	must(js.CreateStream(ctx, jetstream.StreamConfig{Name: "stored", Subjects: []string{"stored.>"}}))
	payload, sent, start := make([]byte, size), 0, time.Now()
	for ; time.Since(start) < duration; sent++ {
		must(js.PublishAsync("stored.test", payload, jetstream.WithStallWait(timeout)))
	}
	<-js.PublishAsyncComplete()
	fmt.Printf("%.0f\n", float64(sent)/time.Since(start).Seconds())
	check(js.DeleteStream(ctx, "stored"))
}

// measureQueue prints how many jobs a second pass through a work queue, with up to 4,000 of them waiting or under way.
func measureQueue(url string, size int, duration time.Duration) {
	js := must(jetstream.New(must(nats.Connect(url)),
		jetstream.WithPublishAsyncErrHandler(func(_ jetstream.JetStream, _ *nats.Msg, err error) { log.Panic(err) })))
	stream := must(js.CreateStream(ctx, jetstream.StreamConfig{Name: "queue", Retention: jetstream.WorkQueuePolicy}))
	open := make(chan bool, 4000)
	worker := must(must(stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "worker"})).Consume(func(job jetstream.Msg) {
		check(job.Ack())
		<-open
	}))
	payload, sent, start := make([]byte, size), 0, time.Now()
	for ; time.Since(start) < duration; sent++ {
		open <- true
		must(js.PublishAsync("queue", payload, jetstream.WithStallWait(timeout)))
	}
	<-js.PublishAsyncComplete()
	for must(stream.Info(ctx)).State.Msgs > 0 {
		time.Sleep(10 * time.Millisecond)
	}
	fmt.Printf("%.0f\n", float64(sent)/time.Since(start).Seconds())
	worker.Stop()
	check(js.DeleteStream(ctx, "queue"))
}

// holdIdle opens connections with a subscription each, prints "connected", and then checks that each still gets its message.
func holdIdle(url string, count int) {
	var subscriptions []*nats.Subscription
	for i := range count {
		client := must(nats.Connect(url, nats.NoReconnect(), nats.Timeout(timeout), nats.SyncQueueLen(1)))
		subscriptions = append(subscriptions, must(client.SubscribeSync("idle."+strconv.Itoa(i))))
		check(client.Flush())
	}
	fmt.Println("connected")
	time.Sleep(5 * time.Second)
	publisher := must(nats.Connect(url))
	for _, subscription := range subscriptions {
		check(publisher.Publish(subscription.Subject, nil))
		must(subscription.NextMsg(timeout))
	}
	fmt.Println(count, "idle clients have each received a message")
}
