package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// retentionSteps returns the steps on a stream whose policy and limit the seed selects.
func retentionSteps(seed uint64) func(*rand.Rand, int) step {
	policy := []jetstream.RetentionPolicy{jetstream.WorkQueuePolicy, jetstream.InterestPolicy, jetstream.LimitsPolicy}[seed%3]
	discard := []jetstream.DiscardPolicy{jetstream.DiscardNew, jetstream.DiscardOld}[seed/3%2]
	limit := []int64{6, -1}[seed/6%2]
	// A gateway still delivers the discarded messages that it has read ahead, so such a consumer is used only once.
	isUsedOnce := limit > 0 && discard == jetstream.DiscardOld
	return func(random *rand.Rand, number int) step {
		at, name, subject := random.IntN(2), pick(random, "one", "two"), pick(random, "a.x", "a.x", "a.y", "c")
		named := func(run func(*side) string, parts ...any) step {
			return step{fmt.Sprint(parts, " at ", at), run}
		}
		switch choice := random.IntN(100); {
		case number == 0:
			return named(func(s *side) string {
				_, err := s.js(at).CreateStream(ctx, jetstream.StreamConfig{
					Name: s.stream(), Subjects: []string{s.prefix + "a.*", s.prefix + "c"}, Retention: policy, Discard: discard, MaxMsgs: limit,
				})
				return outcome(err)
			}, "declare", policy, discard, limit)
		case choice < 35:
			count := 1 + random.IntN(4)
			return named(func(s *side) string { return s.store(at, subject, number, count, 0) }, "store", subject, count)
		case choice < 60:
			filter := pick(random, "", "a.x", "a.x", "a.y", "a.*", "c")
			return named(func(s *side) string { return s.filter(at, name, filter, policy, isUsedOnce) }, "filter", name, filter)
		case choice < 83:
			count := 1 + random.IntN(3)
			return named(func(s *side) string {
				taken := s.take(at, name, count)
				if isUsedOnce {
					taken += s.deleteConsumer(at, name)
				}
				return taken
			}, "take", name, count)
		case choice < 90:
			return named(func(s *side) string { return s.deleteConsumer(at, name) }, "delete", name)
		case choice < 93:
			return named(func(s *side) string { return s.purge(at, 0) }, "purge")
		default:
			sequence := uint64(1 + random.IntN(2+number))
			return named(func(s *side) string { return s.get(at, sequence) }, "get", sequence)
		}
	}
}

// filter creates a consumer, or changes its filter. Which earlier messages a new filter gets depends on how far the server has
// read, so a consumer that has been used first waits at the end of the stream, or else is deleted.
func (s *side) filter(at int, name, filter string, policy jetstream.RetentionPolicy, isUsedOnce bool) string {
	taken := ""
	if s.used[name] && policy == jetstream.WorkQueuePolicy {
		taken = s.deleteConsumer(at, name)
		delete(s.used, name)
	} else if s.used[name] && !isUsedOnce {
		taken = s.take(at, name, 1000)
		if consumer, err := s.js(at).Consumer(ctx, s.stream(), name); err == nil {
			for message := range must(consumer.Fetch(1, jetstream.FetchMaxWait(time.Second))).Messages() {
				taken += " and then " + message.Subject()
			}
		}
	}
	config := jetstream.ConsumerConfig{Durable: name, MaxAckPending: 1}
	if filter != "" {
		config.FilterSubject = s.prefix + filter
	} else if existing, err := s.js(at).Consumer(ctx, s.stream(), name); err == nil {
		// After the removal of a filter, nats-server 2.15 does not notice the messages of the other subjects.
		config.FilterSubject = existing.CachedInfo().Config.FilterSubject
	}
	_, err := s.js(at).CreateOrUpdateConsumer(ctx, s.stream(), config)
	return taken + outcome(err)
}

// take acknowledges or terminates the next messages, and returns their sequences.
func (s *side) take(at int, name string, count int) string {
	if _, err := s.js(at).Consumer(ctx, s.stream(), name); err != nil {
		return outcome(err)
	}
	s.used[name] = true
	var taken []uint64
	for end := time.Now().Add(3 * timeout); len(taken) < count && time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		status, messages := s.pull(at, name, 1)
		for _, message := range messages {
			taken = append(taken, must(message.Metadata()).Sequence.Stream)
			if slices.Max(taken)%5 == 0 {
				check(message.Term(nats.AckWait(timeout)))
			} else {
				check(message.AckSync(nats.AckWait(timeout)))
			}
		}
		if status == "404" {
			break
		}
	}
	return fmt.Sprint(taken)
}
