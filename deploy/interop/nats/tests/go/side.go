package main

import (
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// The limit is short only so that a timeout is quick. A loaded machine must not reach it by accident.
const ackWait = 2 * time.Second

// A side is two clients, each at its own server, and what they have received. All names of a seed begin with its prefix.
type side struct {
	prefix  string
	urls    [2]string
	clients [2]*nats.Conn
	used    map[string]bool // the consumers from which take has pulled

	lock    sync.Mutex
	pushed  map[string]bool
	pushAt  int
	replies []string
}

func newSide(prefix string, urls ...string) *side {
	s := &side{prefix: prefix, urls: [2]string(urls), used: map[string]bool{}, pushed: map[string]bool{}, pushAt: -1}
	s.connect(0)
	s.connect(1)
	return s
}

func (s *side) connect(at int) {
	s.clients[at] = must(nats.Connect(s.urls[at], nats.Timeout(timeout), nats.NoReconnect()))
}

func (s *side) close() {
	check(s.js(0).DeleteStream(ctx, s.stream()))
	s.clients[0].Close()
	s.clients[1].Close()
}

func (s *side) js(at int) jetstream.JetStream {
	return must(jetstream.New(s.clients[at], jetstream.WithDefaultTimeout(timeout)))
}

func (s *side) stream() string {
	return "STREAM_" + s.prefix
}

// outcome keeps only the code of an error, because the gateway explains it in its own words.
func outcome(err error) string {
	if known, ok := errors.AsType[*jetstream.APIError](err); ok {
		return fmt.Sprint("error ", known.ErrorCode)
	}
	return fmt.Sprint(err)
}

func (s *side) declare(at int, subjects []string, maxSize int32, updates bool) string {
	config := jetstream.StreamConfig{Name: s.stream(), MaxMsgSize: maxSize}
	for _, subject := range subjects {
		config.Subjects = append(config.Subjects, s.prefix+subject)
	}
	var err error
	if updates {
		_, err = s.js(at).UpdateStream(ctx, config)
	} else {
		_, err = s.js(at).CreateStream(ctx, config)
	}
	return outcome(err)
}

func (s *side) store(at int, subject string, number, count, padding int) string {
	var results []string
	for i := range count {
		payload := fmt.Sprintf("%d-%d%s", number, i, strings.Repeat(".", padding))
		if ack, err := s.js(at).Publish(ctx, s.prefix+subject, []byte(payload), jetstream.WithRetryAttempts(0)); err != nil {
			results = append(results, outcome(err))
		} else {
			results = append(results, fmt.Sprint(ack.Stream, " ", ack.Sequence))
		}
	}
	return fmt.Sprint(results)
}

// declareConsumer keeps the filter of an existing consumer; see filter.
func (s *side) declareConsumer(at int, name, filter string, limit int, start string) string {
	config := jetstream.ConsumerConfig{Durable: name, MaxAckPending: limit, AckWait: ackWait, MaxDeliver: 3}
	if existing, err := s.js(at).Consumer(ctx, s.stream(), name); err == nil {
		config.FilterSubject = existing.CachedInfo().Config.FilterSubject
	} else if filter != "" {
		config.FilterSubject = s.prefix + filter
	}
	if start == "new" {
		config.DeliverPolicy = jetstream.DeliverNewPolicy
	}
	_, err := s.js(at).CreateOrUpdateConsumer(ctx, s.stream(), config)
	return outcome(err)
}

func (s *side) deleteConsumer(at int, name string) string {
	return outcome(s.js(at).DeleteConsumer(ctx, s.stream(), name))
}

// drain stops as a batch job does, when a pull finds nothing and all messages are settled. It returns each delivery.
func (s *side) drain(at int, name string, fates uint64) string {
	consumer, err := s.js(at).Consumer(ctx, s.stream(), name)
	if err != nil {
		return outcome(err)
	}
	limit := consumer.CachedInfo().Config.MaxAckPending
	var deliveries []string
	open := map[uint64]bool{}
	for end := time.Now().Add(3 * timeout); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		status, messages := s.pull(at, name, min(4, limit))
		for _, message := range messages {
			meta := must(message.Metadata())
			deliveries = append(deliveries, fmt.Sprintf("%03d/%d %s %s", meta.Sequence.Stream, meta.NumDelivered, message.Subject, message.Data))
			if open[meta.Sequence.Stream] = !settle(message, fates, meta); !open[meta.Sequence.Stream] {
				delete(open, meta.Sequence.Stream)
			}
		}
		if status == "404" && len(open) == 0 {
			if limit > 1 {
				slices.Sort(deliveries)
			}
			return fmt.Sprint(deliveries)
		}
	}
	return fmt.Sprint("no end after ", deliveries)
}

// pull asks without waiting. It returns the status, unless the batch is full.
func (s *side) pull(at int, name string, batch int) (string, []*nats.Msg) {
	inbox := must(s.clients[at].SubscribeSync(nats.NewInbox()))
	defer func() { check(inbox.Unsubscribe()) }()
	request := fmt.Sprintf(`{"batch": %d, "no_wait": true}`, batch)
	check(s.clients[at].PublishRequest("$JS.API.CONSUMER.MSG.NEXT."+s.stream()+"."+name, inbox.Subject, []byte(request)))
	var messages []*nats.Msg
	for len(messages) < batch {
		message, err := inbox.NextMsg(timeout)
		if err != nil {
			return err.Error(), messages
		} else if message.Reply == "" {
			return message.Header.Get("Status"), messages
		}
		messages = append(messages, message)
	}
	return "", messages
}

// settle gives an attempt the same fate on both sides, and returns whether its message is finished.
func settle(message *nats.Msg, fates uint64, meta *nats.MsgMetadata) bool {
	hash := fnv.New32a()
	must(fmt.Fprint(hash, fates, meta.Sequence.Stream, meta.NumDelivered))
	switch fate := hash.Sum32() >> 8 % 24; {
	case fate < 2:
		check(message.Term(nats.AckWait(timeout)))
	case meta.NumDelivered == 3 || fate > 6:
		check(message.AckSync(nats.AckWait(timeout)))
	case fate < 4:
		check(message.Nak())
		return false
	case fate < 6:
		check(message.NakWithDelay(200 * time.Millisecond))
		return false
	default: // It times out.
		return false
	}
	return true
}

// push binds a durable push consumer, unless a client has it. It stays with that client through its reconnects.
func (s *side) push(at int) string {
	if s.pushAt >= 0 {
		return "bound"
	}
	_, err := s.js(at).CreateOrUpdatePushConsumer(ctx, s.stream(),
		jetstream.ConsumerConfig{Durable: "pushed", DeliverSubject: "_INBOX." + s.prefix, AckWait: ackWait})
	s.subscribePushed(at)
	return outcome(err)
}

func (s *side) subscribePushed(at int) {
	s.pushAt = at
	must(s.clients[at].Subscribe("_INBOX."+s.prefix, func(message *nats.Msg) {
		s.lock.Lock()
		defer s.lock.Unlock()
		s.pushed[string(message.Data)] = true
		_ = message.Ack() // The message comes again if its client has just been closed.
	}))
}

func (s *side) purge(at int, kept uint64) string {
	stream := must(s.js(at).Stream(ctx, s.stream()))
	if kept == 0 {
		return outcome(stream.Purge(ctx))
	}
	return outcome(stream.Purge(ctx, jetstream.WithPurgeKeep(kept)))
}

func (s *side) get(at int, sequence uint64) string {
	message, err := must(s.js(at).Stream(ctx, s.stream())).GetMsg(ctx, sequence)
	if err != nil {
		return outcome(err)
	}
	return fmt.Sprintf("%s %s", message.Subject, message.Data)
}

// respond replies twice, with a header. The members of a queue group cannot be told apart, because any of them may be chosen.
func (s *side) respond(at int, pattern, queue string) string {
	name := fmt.Sprint(pattern, at)
	if queue != "" {
		name = queue
	}
	must(s.clients[at].QueueSubscribe(s.prefix+pattern, queue, func(request *nats.Msg) {
		for part := range 2 {
			_ = request.RespondMsg(&nats.Msg{Data: request.Data, Header: nats.Header{"From": {name, fmt.Sprint(part)}}})
		}
	}))
	return outcome(s.clients[at].Flush())
}

func (s *side) request(at int, subject string, number int) string {
	inbox := nats.NewInbox()
	must(s.clients[at].Subscribe(inbox, func(reply *nats.Msg) {
		s.lock.Lock()
		defer s.lock.Unlock()
		s.replies = append(s.replies, fmt.Sprintf("%d %s %s%s", number, reply.Data, reply.Header.Values("From"), reply.Header.Get("Status")))
	}))
	check(s.clients[at].PublishRequest(s.prefix+subject, inbox, []byte(subject)))
	err := s.clients[at].Flush()
	time.Sleep(50 * time.Millisecond) // Both sides could otherwise agree before any reply has come.
	return outcome(err)
}

// reconnect moves a client to the other server without any farewell, and restores only its push subscription.
func (s *side) reconnect(at int) string {
	s.clients[at].Close()
	s.urls[0], s.urls[1] = s.urls[1], s.urls[0]
	s.connect(at)
	if s.pushAt == at {
		s.subscribePushed(at)
	}
	time.Sleep(300 * time.Millisecond) // A request would be lost while its responder's end is unknown.
	return outcome(s.clients[at].Flush())
}

// state describes the stream, what has been received, and the counters on which programs stop.
func (s *side) state() string {
	stream := must(s.js(0).Stream(ctx, s.stream()))
	info := stream.CachedInfo()
	first := max(1, info.State.FirstSeq) // nats-server changes 0 to 1 when it purges a stream that has never had a message.
	text := fmt.Sprint(info.Config.Subjects, info.Config.MaxMsgSize, info.State.Msgs, first, info.State.LastSeq, info.State.Consumers)
	for _, name := range []string{"one", "two"} {
		if consumer, err := stream.Consumer(ctx, name); err != nil {
			text += "; " + outcome(err)
		} else {
			known := consumer.CachedInfo()
			text += fmt.Sprint("; ", known.Config.MaxAckPending, known.NumPending, known.NumAckPending)
		}
	}
	s.lock.Lock()
	defer s.lock.Unlock()
	return fmt.Sprint(text, slices.Sorted(maps.Keys(s.pushed)), slices.Sorted(slices.Values(s.replies)))
}
