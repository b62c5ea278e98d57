package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// withJobs runs a step on a stream of its own, which has one message for each ID. It compares payloads instead of sequences,
// because a duplicate leaves a gap in those of a gateway.
func (s *side) withJobs(at int, ids []string, run func(jetstream.Stream) string) string {
	name := "JOBS_" + s.prefix
	stream := must(s.js(at).CreateStream(ctx, jetstream.StreamConfig{Name: name}))
	defer func() { check(s.js(at).DeleteStream(ctx, name)) }()
	for _, id := range ids {
		must(s.js(at).Publish(ctx, name, []byte(id), jetstream.WithMsgID(id)))
	}
	return run(stream)
}

// fetch waits for a number of messages, and returns them in the order of their payloads.
func fetch(consumer jetstream.Consumer, count int) []jetstream.Msg {
	var messages []jetstream.Msg
	for end := time.Now().Add(timeout); len(messages) < count && time.Now().Before(end); {
		if message, err := consumer.Next(jetstream.FetchMaxWait(time.Second)); err == nil {
			messages = append(messages, message)
		}
	}
	slices.SortFunc(messages, func(a, b jetstream.Msg) int { return slices.Compare(a.Data(), b.Data()) })
	return messages
}

func payloadsOf(messages []jetstream.Msg) string {
	var payloads []string
	for _, message := range messages {
		payloads = append(payloads, fmt.Sprintf("%s/%d", message.Data(), must(message.Metadata()).NumDelivered))
	}
	return fmt.Sprint(payloads)
}

// updateWithOpenDeliveries changes a consumer at any server while its worker holds two of three messages.
func (s *side) updateWithOpenDeliveries(at, updateAt, limit int) string {
	return s.withJobs(at, []string{"a", "b", "c"}, func(stream jetstream.Stream) string {
		config := jetstream.ConsumerConfig{Durable: "worker", AckWait: time.Hour}
		consumer := must(stream.CreateConsumer(ctx, config))
		held := fetch(consumer, 2)
		config.Description, config.MaxAckPending = "changed", limit
		must(s.js(updateAt).UpdateConsumer(ctx, stream.CachedInfo().Config.Name, config))
		next := fetch(consumer, 1)
		check(held[1].DoubleAck(ctx))
		return fmt.Sprint(payloadsOf(held), payloadsOf(next), must(consumer.Info(ctx)).AckFloor.Consumer)
	})
}

// acknowledgeLate acknowledges all of a batch after its deadline. Only a later message may follow.
func (s *side) acknowledgeLate(at int) string {
	return s.withJobs(at, []string{"a", "b", "c"}, func(stream jetstream.Stream) string {
		consumer := must(stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "worker", AckWait: ackWait, AckPolicy: jetstream.AckAllPolicy}))
		held := fetch(consumer, 3)
		time.Sleep(ackWait + 600*time.Millisecond)
		check(held[2].Ack())
		must(s.js(at).Publish(ctx, stream.CachedInfo().Config.Name, []byte("d")))
		return payloadsOf(fetch(consumer, 1))
	})
}

// lookUpAfterDuplicates counts, purges and starts at the last message of a stream that has dropped duplicates.
func (s *side) lookUpAfterDuplicates(at int, ids []string) string {
	return s.withJobs(at, ids, func(stream jetstream.Stream) string {
		count := must(stream.Info(ctx)).State.Msgs
		last := must(stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "last", DeliverPolicy: jetstream.DeliverLastPolicy}))
		newest := payloadsOf(fetch(last, 1))
		check(stream.Purge(ctx, jetstream.WithPurgeKeep(2)))
		rest := must(stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "rest"}))
		return fmt.Sprint(count, newest, rest.CachedInfo().NumPending, payloadsOf(fetch(rest, 2)))
	})
}

// replyToInbox publishes to an inbox of the other client, as a worker does that has found it in a job.
func (s *side) replyToInbox(at int) string {
	inbox := must(s.clients[1-at].SubscribeSync(nats.NewInbox()))
	defer func() { check(inbox.Unsubscribe()) }()
	check(s.clients[1-at].Flush())
	check(s.clients[at].Publish(inbox.Subject, []byte("done")))
	reply, err := inbox.NextMsg(timeout)
	if err != nil {
		return err.Error()
	}
	return string(reply.Data)
}
