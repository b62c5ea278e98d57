package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.Gossipsub.RetainedState;
import io.kaiku.gossipsub.core.GossipsubCommand.Publish;
import io.kaiku.gossipsub.core.GossipsubCommand.SendCompleted;
import io.kaiku.gossipsub.core.GossipsubCommand.SendOutcome;
import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent.Delivered;
import io.kaiku.gossipsub.core.GossipsubEvent.PublishLost;
import io.kaiku.gossipsub.core.GossipsubEvent.Published;
import io.kaiku.gossipsub.core.GossipsubEvent.Validate;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.Priority;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.Loss;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * Simulates publishing together with the router, under message loss, disconnects, slow and stalled
 * subscribers, and router crashes. Peer 0 publishes; the test plays its actor and its send queues.
 */
class PublishSimTest {
  private static final List<String> TOPICS = List.of("t", "u");
  private static final long ACK_TIMEOUT_MS = 300;
  private static final int BUSY_BACKLOG = 20;
  private static final int MAX_BACKLOG = 100;

  @Test
  void everyPublishHasOneTimelyResultAndKeepsItsOrder() {
    Set<String> covered = new TreeSet<>();
    SeedRunner.each(30, seed -> new World(seed, covered).run());
    if (Long.getLong("kaiku.sim.seed") == null) {
      assertThat(covered)
          .containsExactly("blocked", "crash in a step", "deadline", "lost", "resend");
    }
  }

  /** The publisher's send queue to one subscriber. */
  private static final class SendQueue {
    /** The messages that are queued and never leave, because the connection is dead. */
    final List<Bytes> stuck = new ArrayList<>();

    int backlog;
    long serviceMs;
    long busyUntilMs;
    long lastAckMs;
    boolean dead;
  }

  private static final class World implements NetworkStatus {
    private final SimNetwork<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> net;
    private final SplittableRandom random;
    private final Set<String> covered;
    private final PeerId publisher = SimPeer.numbered(0);
    private final MessageAuthor author = GossipsubNetwork.author(publisher);
    private final Map<PeerId, SendQueue> queues = new LinkedHashMap<>();
    private final Map<Long, GossipMessage> unfinished = new TreeMap<>();
    private final Map<Long, GossipsubEvent> results = new HashMap<>();
    private final Map<Long, Long> deadlinesMs = new HashMap<>();
    private final Map<Long, Long> lostAtMs = new HashMap<>();
    private final Set<Long> sent = new HashSet<>();
    private final Set<List<Object>> arrivals = new HashSet<>();
    private final Set<List<Object>> deliveries = new HashSet<>();

    /** The last publish token (request id) of each sequence whose tokens must be ascending. */
    private final Map<List<Object>, Long> lastTokens = new HashMap<>();

    private @Nullable RetainedState retained;
    private long lastToken;
    private int incarnation;
    private boolean started = true;
    private boolean crashInNextResult;
    private boolean foundRoom;

    World(long seed, Set<String> covered) {
      this.covered = covered;
      this.random = new SplittableRandom(seed);
      this.net = SimNetwork.seeded(seed, this::spawn);
      net.protocol("/meshsub/1.2.0").latency(Latency.uniform(1, 20)).add(2 + random.nextInt(3));
      for (var peer : net.peers()) {
        net.command(peer, new GossipsubCommand.Subscribe(TOPICS));
        net.peers().forEach(other -> net.connect(peer, other));
      }
      net.runForMs(1_000);
    }

    void run() {
      net.loss(Loss.<Rpc>rate(0.02).only(rpc -> !rpc.messages().isEmpty()));
      for (int i = 0; i < 60; i++) {
        injectFault();
        publish(random.nextInt(10) == 0 ? 150 : 1 + random.nextInt(3));
        net.runForMs(random.nextInt(300));
      }
      net.loss(Loss.none());
      crashInNextResult = false;
      net.runForMs(60_000);
      assertThat(unfinished).isEmpty();
      assertThat(Objects.requireNonNull(retained).publishes().size()).isZero();

      queues.replaceAll((peer, queue) -> new SendQueue());
      publish(1);
      net.runForMs(100);
      assertThat(((Published) results.get(lastToken)).result().acknowledged())
          .hasSize(net.peers().size() - 1);
    }

    private void injectFault() {
      var subscriber = net.peer(1 + random.nextInt(net.peers().size() - 1));
      SendQueue queue = queues.getOrDefault(subscriber.id(), new SendQueue());
      switch (random.nextInt(16)) {
        case 0, 1 -> queue.serviceMs = 1L + random.nextInt(40);
        case 2 -> queue.serviceMs = 0;
        case 3, 4 -> {
          queue.dead = true;
          long noticedMs = random.nextInt(2_000);
          net.after(noticedMs, () -> net.disconnect(net.peer(0), subscriber));
          net.after(
              noticedMs + 1 + random.nextInt(500), () -> net.connect(net.peer(0), subscriber));
        }
        case 5 -> crash();
        case 6 -> crashInNextResult = true;
        default -> {}
      }
    }

    private void publish(int count) {
      List<GossipMessage> messages = new ArrayList<>();
      for (int i = 0; i < count; i++) {
        Bytes data = Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(++lastToken).array());
        messages.add(
            author.create(TOPICS.get(random.nextInt(2)), data, SignaturePolicy.STRICT_SIGN, false));
        unfinished.put(lastToken, messages.getLast());
      }
      if (started) {
        net.command(net.peer(0), new Publish(lastToken - count + 1, messages));
      }
    }

    /** Stops the publisher's router, and later starts its successor as the actor does. */
    private void crash() {
      int successor = ++incarnation;
      started = false;
      deadlinesMs.clear();
      lostAtMs.clear();
      net.after(
          100,
          () -> {
            if (successor == incarnation) {
              queues.clear();
              net.relaunch(net.peer(0));
              net.command(net.peer(0), new GossipsubCommand.Subscribe(TOPICS));
              net.command(net.peer(0), new GossipsubCommand.ResumePublishing());
              net.after(0, () -> resubmit(successor));
            }
          });
    }

    private void resubmit(int successor) {
      if (successor == incarnation) {
        started = true;
        unfinished.forEach(
            (token, message) -> net.command(net.peer(0), new Publish(token, message)));
      }
    }

    private Machine<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> spawn(
        PeerId self, RandomGenerator own) {
      if (self.equals(publisher)) {
        var router = new Gossipsub(self, SpecDefaults.CONFIG, this, own, retained);
        retained = router.retained();
        return new PublisherActor(router);
      }
      var router = new Gossipsub(self, SpecDefaults.CONFIG, new TestNetworkStatus(), own);
      var effects = new Outbox<Rpc, GossipsubTimer, GossipsubEvent>();
      return (in, nowMs, out) -> {
        if (in instanceof In.Received(var from, Rpc rpc) && rpc.priority() == Priority.PUBLISH) {
          acknowledge(self, rpc);
        }
        router.handle(in, nowMs, effects);
        effects.drain(
            effect -> {
              switch (effect) {
                case Out.Emit(Validate request) ->
                    net.command(
                        net.peer(self.bytes().beInt(34)),
                        new GossipsubCommand.CompleteValidation(
                            request.ticket(), ValidationResult.ACCEPT));
                case Out.Emit(Delivered delivered) ->
                    assertThat(deliveries.add(List.of(self, delivered.id())))
                        .as("at most once")
                        .isTrue();
                default -> pass(effect, out);
              }
            });
      };
    }

    private static void pass(
        Out<Rpc, GossipsubTimer, GossipsubEvent> effect,
        Outbox<Rpc, GossipsubTimer, GossipsubEvent> out) {
      switch (effect) {
        case Out.Send(PeerId to, Rpc rpc) -> out.send(to, rpc);
        case Out.After(long delayMs, GossipsubTimer timer) -> out.after(delayMs, timer);
        default -> {}
      }
    }

    private void acknowledge(PeerId subscriber, Rpc rpc) {
      Bytes id = Objects.requireNonNull(rpc.messageId());
      arrivals.add(List.of(subscriber, id));
      SendQueue queue = queues.get(subscriber);
      if (queue != null) {
        queue.busyUntilMs = Math.max(queue.busyUntilMs, net.nowMs()) + queue.serviceMs;
        net.after(
            queue.busyUntilMs - net.nowMs(),
            () -> {
              queue.backlog--;
              queue.lastAckMs = net.nowMs();
              report(subscriber, id, SendOutcome.ACKNOWLEDGED);
            });
      }
    }

    private void report(PeerId peer, Bytes id, SendOutcome outcome) {
      net.command(net.peer(0), new SendCompleted(peer, id, outcome));
    }

    private void assertAscending(long token, Object... sequence) {
      Long previous = lastTokens.put(List.of(sequence), token);
      assertThat(token)
          .as("order of %s", List.of(sequence))
          .isGreaterThan(previous == null ? 0 : previous);
    }

    /**
     * One instance of the publisher's router, from its start until it crashes. It checks the
     * invariants of every step.
     */
    private final class PublisherActor
        implements Machine<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> {
      private final Gossipsub router;
      private final int number = incarnation;
      private final Outbox<Rpc, GossipsubTimer, GossipsubEvent> outbox = new Outbox<>();
      private final Map<Bytes, Long> tokens = new HashMap<>();
      private final Set<GossipsubTimer> flushTimers = EnumSet.noneOf(GossipsubTimer.class);
      private boolean firstStep = true;

      PublisherActor(Gossipsub router) {
        this.router = router;
      }

      @Override
      public void handle(
          In<GossipsubCommand, Rpc, GossipsubTimer> in,
          long nowMs,
          Outbox<Rpc, GossipsubTimer, GossipsubEvent> out) {
        if (number != incarnation
            || (in instanceof In.Do(Publish publish)
                && !unfinished.containsKey(publish.firstToken()))) {
          return;
        }
        before(in, nowMs);
        foundRoom = false;
        router.handle(in, nowMs, outbox);
        List<Out<Rpc, GossipsubTimer, GossipsubEvent>> effects = new ArrayList<>();
        outbox.drain(effects::add);
        if (crashInNextResult
            && effects.stream().anyMatch(effect -> effect instanceof Out.Emit(Published result))) {
          crashInNextResult = false;
          covered.add("crash in a step");
          crash();
          return;
        }
        long accepted =
            effects.stream().filter(effect -> effect instanceof Out.Emit(Delivered own)).count();
        assertThat(accepted)
            .as("messages per check for room")
            .isLessThanOrEqualTo(foundRoom ? 64 : 0);
        Set<Long> sentNow = new HashSet<>();
        effects.forEach(effect -> perform(effect, in, sentNow, out));
        assertThat(router.retained().publishes().size()).isLessThanOrEqualTo(unfinished.size());
        firstStep = false;
      }

      private void before(In<GossipsubCommand, Rpc, GossipsubTimer> in, long nowMs) {
        assertThat(deadlinesMs.values().stream().allMatch(dueMs -> nowMs <= dueMs))
            .as("deadlines")
            .isTrue();
        switch (in) {
          case In.Fired(GossipsubTimer timer) -> flushTimers.remove(timer);
          case In.PeerUp(PeerId peer, var link) -> queues.put(peer, new SendQueue());
          case In.PeerDown(PeerId peer) -> {
            SendQueue queue = queues.remove(peer);
            if (queue != null) {
              queue.stuck.reversed().forEach(id -> report(peer, id, SendOutcome.DISCONNECTED));
            }
          }
          case In.Do(SendCompleted(var peer, Bytes id, var outcome))
              when outcome == SendOutcome.DISCONNECTED -> {
            deadlinesMs.remove(tokens.get(id));
            lostAtMs.put(tokens.get(id), nowMs);
          }
          default -> {}
        }
      }

      private void perform(
          Out<Rpc, GossipsubTimer, GossipsubEvent> effect,
          In<GossipsubCommand, Rpc, GossipsubTimer> in,
          Set<Long> sentNow,
          Outbox<Rpc, GossipsubTimer, GossipsubEvent> out) {
        switch (effect) {
          case Out.Send(PeerId to, Rpc rpc) when rpc.priority() == Priority.PUBLISH -> {
            GossipMessage message = rpc.messages().getFirst();
            Bytes id = Objects.requireNonNull(rpc.messageId());
            tokens.put(id, message.data().beLong(0));
            if (sentNow.add(message.data().beLong(0))) {
              onSent(message.data().beLong(0), message.topic());
            }
            if (enqueue(to, id)) {
              out.send(to, rpc);
            }
          }
          case Out.Emit(Delivered own) ->
              assertAscending(
                  own.message().data().beLong(0), "local deliveries", own.message().topic());
          case Out.Emit(Published published) -> {
            onResult(published.token(), published);
            for (PeerId peer : published.result().acknowledged()) {
              assertThat(arrivals.contains(List.of(peer, published.result().id()))).isTrue();
            }
            if (in instanceof In.Fired(var timer) && timer == GossipsubTimer.ACK_TIMEOUT) {
              covered.add("deadline");
            }
          }
          case Out.Emit(PublishLost lost) -> {
            covered.add("lost");
            onResult(lost.token(), lost);
          }
          case Out.Emit(GossipsubEvent.PublishRejected rejected) ->
              throw new AssertionError(rejected);
          case Out.After(long delayMs, GossipsubTimer timer)
              when timer == GossipsubTimer.FLUSH || timer == GossipsubTimer.FLUSH_RETRY -> {
            assertThat(flushTimers.add(timer)).as("one %s at a time", timer).isTrue();
            out.after(delayMs, timer);
          }
          default -> pass(effect, out);
        }
      }

      private void onSent(long token, String topic) {
        Long lostMs = lostAtMs.remove(token);
        if (sent.add(token)) {
          assertAscending(token, "first transmissions", topic, number);
        } else if (lostMs != null) {
          covered.add("resend");
          assertAscending(token, "resends", topic, lostMs);
        }
        if (unfinished.containsKey(token)) {
          deadlinesMs.put(token, net.nowMs() + ACK_TIMEOUT_MS + PublishTracker.GRACE_MS);
        }
      }

      /** Returns whether the message leaves the send queue. */
      private boolean enqueue(PeerId to, Bytes id) {
        SendQueue queue = Objects.requireNonNull(queues.get(to));
        if (queue.backlog >= MAX_BACKLOG) {
          report(to, id, SendOutcome.OVERFLOW);
          return false;
        }
        if (queue.backlog++ == 0) {
          queue.lastAckMs = net.nowMs();
        }
        if (queue.dead) {
          queue.stuck.add(id);
        }
        return !queue.dead;
      }

      /**
       * Records the result of a publish. Only the first step of a restarted router may repeat a
       * result, and the repetition must be identical.
       */
      private void onResult(long token, GossipsubEvent result) {
        GossipsubEvent previous = results.put(token, result);
        if (previous != null) {
          assertThat(firstStep).as("a second result for %d", token).isTrue();
          assertThat(result).isEqualTo(previous);
        }
        unfinished.remove(token);
        deadlinesMs.remove(token);
      }
    }

    @Override
    public long roundTripMs(PeerId peer) {
      return 20;
    }

    @Override
    public boolean isSlow(PeerId peer) {
      SendQueue queue = queues.get(peer);
      return queue != null && queue.backlog > 0 && net.nowMs() - queue.lastAckMs > 1_000;
    }

    @Override
    public Bytes signedRecord(PeerId peer) {
      return Bytes.EMPTY;
    }

    @Override
    public boolean hasRoom(List<PeerId> peers) {
      boolean room =
          peers.stream().allMatch(peer -> queues.get(peer).backlog < BUSY_BACKLOG || isSlow(peer));
      foundRoom |= room;
      if (!room) {
        covered.add("blocked");
      }
      return room;
    }

    @Override
    public long ackTimeoutMs(PeerId peer) {
      return ACK_TIMEOUT_MS;
    }
  }
}
