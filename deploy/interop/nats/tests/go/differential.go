package main

import (
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	operationsPerSeed = 60
	concurrentSeeds   = 8
)

// A step changes a side, and returns what its client has seen.
type step struct {
	name string
	run  func(*side) string
}

// differential applies the same random steps to nats-server and to two gateways. Each result must be equal. So must the state
// after each step, for which the gateways get some time.
func differential(urls string, seeds []string) {
	servers := strings.Split(urls, ",")
	var failed atomic.Int32
	var running sync.WaitGroup
	turns := make(chan bool, concurrentSeeds)
	for _, seed := range seeds {
		turns <- true
		running.Go(func() {
			defer func() { <-turns }()
			number := uint64(must(strconv.Atoi(seed)))
			if report := compareSides(servers, "s", number, randomStep) + compareSides(servers, "t", number, retentionSteps(number)); report != "" {
				failed.Add(1)
				log.Printf("seed %s:\n%s", seed, report)
			}
		})
	}
	running.Wait()
	fmt.Printf("%d of %d seeds with %d operations each agree\n", len(seeds)-int(failed.Load()), len(seeds), 2*operationsPerSeed)
	if failed.Load() > 0 {
		os.Exit(1)
	}
}

func compareSides(servers []string, kind string, seed uint64, nextStep func(*rand.Rand, int) step) string {
	prefix := fmt.Sprintf("%s%dp%d", kind, seed, os.Getpid())
	expected, actual := newSide(prefix, servers[0], servers[0]), newSide(prefix, servers[1], servers[2])
	defer expected.close()
	defer actual.close()
	random := rand.New(rand.NewPCG(seed, 0))
	var history []string
	for number := range operationsPerSeed {
		next := nextStep(random, number)
		want, got := next.run(expected), next.run(actual)
		history = append(history, next.name+": "+want)
		if want == got {
			// An ack floor can move a moment after its acknowledgement, also at nats-server.
			for end := time.Now().Add(timeout); ; time.Sleep(50 * time.Millisecond) {
				if want, got = expected.state(), actual.state(); want == got || time.Now().After(end) {
					break
				}
			}
		}
		if want != got {
			return fmt.Sprintf("%s\nnats-server: %s\nKaiku:       %s", strings.Join(history, "\n"), want, got)
		}
	}
	return ""
}

func pick[T any](random *rand.Rand, values ...T) T {
	return values[random.IntN(len(values))]
}

func randomStep(random *rand.Rand, number int) step {
	at := random.IntN(2)
	subject := pick(random, "a.x", "a.x", "a.y", "b.x", "c")
	pattern := pick(random, "a.x", "a.*", "a.>", "b.x", "c")
	consumer := pick(random, "one", "two")
	named := func(run func(*side) string, parts ...any) step {
		return step{fmt.Sprint(parts, " at ", at), run}
	}
	switch choice := random.IntN(108); {
	case number == 0 || choice < 8:
		subjects := pick(random, []string{"a.>"}, []string{"a.*", "b.x"}, []string{"a.x", "c"})
		updates := number > 0 && random.IntN(4) > 0
		maxSize := pick[int32](random, -1, -1, 40)
		return named(func(s *side) string { return s.declare(at, subjects, maxSize, updates) }, "declare", subjects, maxSize, updates)
	case choice < 35:
		count, padding := 1+random.IntN(6), pick(random, 0, 0, 0, 50)
		return named(func(s *side) string { return s.store(at, subject, number, count, padding) }, "store", subject, count, padding)
	case choice < 47:
		filter, limit := pick(random, "", "", "a.x"), pick(random, 1, 1000)
		start := pick(random, "all", "all", "new")
		return named(func(s *side) string { return s.declareConsumer(at, consumer, filter, limit, start) }, "consumer", consumer, filter, limit, start)
	case choice < 64:
		fates := random.Uint64()
		return named(func(s *side) string { return s.drain(at, consumer, fates) }, "drain", consumer)
	case choice < 67:
		return named(func(s *side) string { return s.deleteConsumer(at, consumer) }, "delete", consumer)
	case choice < 71:
		return named(func(s *side) string { return s.push(at) }, "push")
	case choice < 74:
		kept := pick[uint64](random, 0, 2)
		return named(func(s *side) string { return s.purge(at, kept) }, "purge", kept)
	case choice < 79:
		sequence := uint64(1 + random.IntN(30))
		return named(func(s *side) string { return s.get(at, sequence) }, "get", sequence)
	case choice < 86:
		queue := pick(random, "", "q")
		return named(func(s *side) string { return s.respond(at, "r."+pattern, queue) }, "respond", pattern, queue)
	case choice < 95:
		return named(func(s *side) string { return s.request(at, "r."+subject, number) }, "request", subject)
	case choice < 100:
		return named(func(s *side) string { return s.reconnect(at) }, "reconnect")
	case choice < 102:
		updateAt, limit := random.IntN(2), pick(random, 0, 10)
		return named(func(s *side) string { return s.updateWithOpenDeliveries(at, updateAt, limit) }, "update", updateAt, limit)
	case choice < 104:
		return named(func(s *side) string { return s.acknowledgeLate(at) }, "late")
	case choice < 106:
		ids := pick(random, []string{"a", "b", "c", "c", "c"}, []string{"a", "a", "b", "a", "c", "b"})
		return named(func(s *side) string { return s.lookUpAfterDuplicates(at, ids) }, "duplicates", ids)
	default:
		return named(func(s *side) string { return s.replyToInbox(at) }, "inbox")
	}
}
