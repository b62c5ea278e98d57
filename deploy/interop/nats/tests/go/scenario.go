package main

import (
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// scenario prints what it observes, which must not depend on the server.
func scenario(client *nats.Conn) {
	core(client)
	queueGroup(client)
	js := must(jetstream.New(client))
	stream := publish(js)
	acknowledge(stream)
	consume(js, stream)
	fmt.Println("duplicate", must(js.Publish(ctx, "goorders.placed", nil, jetstream.WithMsgID("id1"))).Duplicate)
	check(stream.DeleteConsumer(ctx, "billing"))
	_, err := stream.Consumer(ctx, "billing")
	fmt.Println("deleted", errors.Is(err, jetstream.ErrConsumerNotFound))
	check(js.DeleteStream(ctx, "GOORDERS"))
	_, err = js.Stream(ctx, "GOORDERS")
	fmt.Println("deleted", errors.Is(err, jetstream.ErrStreamNotFound))
	_, err = js.Publish(ctx, "goorders.placed", nil)
	fmt.Println("no stream", err)
	check(client.Drain())
}

func core(client *nats.Conn) {
	placed := must(client.SubscribeSync("go.*.placed"))
	limited := must(client.SubscribeSync("go.>"))
	check(limited.AutoUnsubscribe(1))
	check(client.Publish("go.eu.paid", []byte("first")))
	check(client.PublishMsg(&nats.Msg{Subject: "go.eu.placed", Header: nats.Header{"X-Tag": {"a", "b"}}, Data: []byte("second")}))
	check(client.Flush())
	message := must(placed.NextMsg(timeout))
	fmt.Println("wildcard", message.Subject, string(message.Data), message.Header)
	fmt.Println("limit", string(must(limited.NextMsg(timeout)).Data), limited.IsValid())

	must(client.Subscribe("goecho", func(request *nats.Msg) {
		check(request.RespondMsg(&nats.Msg{Header: request.Header, Data: append([]byte("re "), request.Data...)}))
	}))
	reply := must(client.RequestMsg(&nats.Msg{Subject: "goecho", Header: nats.Header{"Trace": {"1"}}, Data: []byte("tea")}, timeout))
	fmt.Println("request", string(reply.Data), reply.Header)
	_, err := client.Request("gonone", nil, timeout)
	fmt.Println("no responders", err)
}

func queueGroup(client *nats.Conn) {
	var lock sync.Mutex
	var closed sync.WaitGroup
	var workers []*nats.Subscription
	handled, distinct := 0, map[string]bool{}
	for range 2 {
		worker := must(client.QueueSubscribe("gojobs.*", "workers", func(job *nats.Msg) {
			lock.Lock()
			defer lock.Unlock()
			handled++
			distinct[string(job.Data)] = true
		}))
		closed.Add(1)
		worker.SetClosedHandler(func(string) { closed.Done() })
		workers = append(workers, worker)
	}
	check(client.Flush())
	for job := range 100 {
		check(client.Publish("gojobs.new", []byte(strconv.Itoa(job))))
	}
	for _, worker := range workers {
		check(worker.Drain())
	}
	closed.Wait()
	fmt.Println("drained queue group", handled, len(distinct))
}

func publish(js jetstream.JetStream) jetstream.Stream {
	config := jetstream.StreamConfig{Name: "GOORDERS", Subjects: []string{"goorders.>"}, MaxAge: 48 * time.Hour}
	must(js.CreateOrUpdateStream(ctx, config))
	stream := must(js.CreateOrUpdateStream(ctx, config))
	fmt.Println("stream", stream.CachedInfo().Config.Name, stream.CachedInfo().Config.Subjects, stream.CachedInfo().Config.MaxAge)
	for i := 1; i <= 5; i++ {
		text := strconv.Itoa(i)
		fmt.Println("published", must(js.Publish(ctx, "goorders.placed", []byte(text), jetstream.WithMsgID("id"+text))).Sequence)
	}
	state := must(stream.Info(ctx)).State
	fmt.Println("state", state.Msgs, state.FirstSeq, state.LastSeq)
	return stream
}

func acknowledge(stream jetstream.Stream) {
	consumer := must(stream.CreateOrUpdateConsumer(ctx, jetstream.ConsumerConfig{Durable: "billing", AckWait: 3 * time.Second}))
	fmt.Println("consumer", consumer.CachedInfo().NumPending, consumer.CachedInfo().Config.MaxDeliver)
	var messages []jetstream.Msg
	for message := range must(consumer.Fetch(5)).Messages() {
		meta := must(message.Metadata())
		fmt.Println("pulled", message.Subject(), meta.Stream, meta.Sequence, meta.NumPending, message.Headers())
		messages = append(messages, message)
	}
	check(messages[0].DoubleAck(ctx))
	check(messages[1].InProgress())
	check(messages[1].Ack())
	check(messages[2].TermWithReason("unwanted"))
	check(messages[3].NakWithDelay(100 * time.Millisecond))
	for range 2 {
		again := must(consumer.Next())
		fmt.Println("again", must(again.Metadata()).Sequence.Stream, must(again.Metadata()).NumDelivered)
		check(again.DoubleAck(ctx))
	}
	empty := must(consumer.FetchNoWait(1))
	fmt.Println("empty", <-empty.Messages(), empty.Error(), must(consumer.Info(ctx)).NumPending)
}

func consume(js jetstream.JetStream, stream jetstream.Stream) {
	const count = 2000
	for range count {
		must(js.PublishAsync("goorders.paid", make([]byte, 1000)))
	}
	<-js.PublishAsyncComplete()
	consumer := must(stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "audit", FilterSubject: "goorders.paid"}))
	messages := must(consumer.Messages(jetstream.PullMaxBytes(100_000)))
	seen := map[uint64]bool{}
	for range count {
		message := must(messages.Next(jetstream.NextMaxWait(timeout)))
		seen[must(message.Metadata()).Sequence.Stream] = true
		check(message.Ack())
	}
	messages.Stop()
	fmt.Println("consumed", len(seen), seen[6], seen[5+count])

	ordered := must(stream.OrderedConsumer(ctx, jetstream.OrderedConsumerConfig{
		FilterSubjects: []string{"goorders.placed"}, DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: 3}))
	for range 3 {
		meta := must(must(ordered.Next()).Metadata())
		fmt.Println("ordered", meta.Sequence.Stream, meta.NumPending == 0)
	}
}
