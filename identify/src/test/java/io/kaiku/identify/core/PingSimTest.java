package io.kaiku.identify.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.identify.core.Ping.Command;
import io.kaiku.identify.core.Ping.Event;
import io.kaiku.identify.core.Ping.Rpc;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;

/** Runs the ping client in virtual time against simulated servers. Peer 0 is the client. */
class PingSimTest {
  private static final int LATENCY_MS = 10;
  private static final long ROUND_TRIP_NANOS = 2_000_000L * LATENCY_MS;

  private final Map<Long, List<Event>> events = new LinkedHashMap<>();
  private final List<Long> requestsMs = new ArrayList<>();
  private final List<ErrorCode> closes = new ArrayList<>();
  private final Set<Bytes> payloads = new HashSet<>();

  /** How long the consumer takes for one result. */
  private long consumeMs;

  private static Rpc echo(Bytes payload) {
    return new Rpc.Response(payload, ROUND_TRIP_NANOS);
  }

  /** Returns a network whose servers respond as the function does, or not at all if it is null. */
  private SimNetwork<Command, Rpc, Void, Event> network(
      long seed, int servers, Function<Bytes, Rpc> respond) {
    Machine<Command, Rpc, Void, Event> server =
        (in, nowMs, out) -> {
          if (in
              instanceof
              In.Asked<Command, Rpc, Void>(var from, long exchange, Rpc.Request(var payload))) {
            assertThat(payload.size()).isEqualTo(Ping.PAYLOAD_BYTES);
            assertThat(payloads.add(payload)).as("the payload is fresh").isTrue();
            requestsMs.add(nowMs - LATENCY_MS);
            Optional.ofNullable(respond.apply(payload))
                .ifPresent(response -> out.reply(exchange, response));
          } else if (in instanceof In.Received<Command, Rpc, Void>(var from, Rpc.Close(var code))) {
            closes.add(code);
          }
        };
    var network =
        SimNetwork.<Command, Rpc, Void, Event>seeded(
            seed, (id, random) -> id.equals(SimPeer.numbered(0)) ? client(random) : server);
    network.latency(Latency.constant(LATENCY_MS)).add(1 + servers);
    return network.told(
        (client, event) -> {
          long session = sessionOf(event);
          events.computeIfAbsent(session, absent -> new ArrayList<>()).add(event);
          if (!(event instanceof Event.Finished)) {
            network.after(consumeMs, () -> network.command(client, new Command.Continue(session)));
          }
        });
  }

  /** Like its actor, hides connection events from the machine. */
  private static Machine<Command, Rpc, Void, Event> client(RandomGenerator random) {
    var ping = new Ping(random);
    return (in, nowMs, out) -> {
      if (!(in instanceof In.PeerUp || in instanceof In.PeerDown)) {
        ping.handle(in, nowMs, out);
      }
    };
  }

  private static long sessionOf(Event event) {
    return switch (event) {
      case Event.Succeeded succeeded -> succeeded.session();
      case Event.Failed failed -> failed.session();
      case Event.Finished finished -> finished.session();
    };
  }

  private static void start(
      SimNetwork<Command, Rpc, Void, Event> network, long session, int server, int count) {
    network.command(network.peer(0), new Command.Start(session, network.peer(server).id(), count));
  }

  @Test
  void nextPingWaitsForContinue() {
    consumeMs = 1_300;
    var network = network(1, 1, PingSimTest::echo);

    start(network, 1, 1, 3);
    network.runForMs(60_000);

    var succeeded = new Event.Succeeded(1, ROUND_TRIP_NANOS);
    assertThat(events.get(1L))
        .containsExactly(succeeded, succeeded, succeeded, new Event.Finished(1));
    assertThat(requestsMs).containsExactly(0L, 1_320L, 2_640L);
    assertThat(closes).containsExactly(ErrorCode.NO_ERROR);
  }

  @Test
  void wrongEchoFailsThePingAndResetsTheStream() {
    var network = network(1, 1, payload -> echo(payload.concat(payload)));

    start(network, 1, 1, 2);
    network.runForMs(60_000);

    assertThat(events.get(1L))
        .hasExactlyElementsOfTypes(Event.Failed.class, Event.Failed.class, Event.Finished.class);
    assertThat(closes).hasSize(2).containsOnly(ErrorCode.PROTOCOL_VIOLATION);
  }

  @Test
  void closedStreamIsRetriedOnlyIfItWasReused() {
    var network =
        network(1, 1, payload -> requestsMs.size() == 1 ? echo(payload) : new Rpc.Closed());

    start(network, 1, 1, 3);
    network.runForMs(60_000);

    assertThat(events.get(1L))
        .hasExactlyElementsOfTypes(
            Event.Succeeded.class, Event.Failed.class, Event.Failed.class, Event.Finished.class);
    assertThat(requestsMs).as("one retry, of the second ping").hasSize(4);
  }

  @Test
  void silentPeerDoesNotDelayOtherPeers() {
    var network = network(1, 2, payload -> requestsMs.size() == 1 ? null : echo(payload));

    start(network, 1, 1, 1);
    network.runForMs(100);
    start(network, 2, 1, 1);
    start(network, 3, 2, 1);
    network.runForMs(100);

    assertThat(events).containsOnlyKeys(3L);
    network.runForMs(60_000);
    assertThat(events.keySet()).containsExactly(3L, 1L, 2L);
  }

  /** Sessions start and are cancelled at random times, against servers that fail in every way. */
  @Test
  void everySessionReportsAllItsResultsUnlessItIsCancelled() {
    SeedRunner.each(100, seed -> new PingSimTest().runRandomSessions(seed));
  }

  private void runRandomSessions(long seed) {
    var random = new SplittableRandom(seed);
    consumeMs = random.nextInt(150);
    var network =
        network(
            seed,
            3,
            payload ->
                switch (random.nextInt(12)) {
                  case 0 -> null;
                  case 1 -> echo(payload.slice(1));
                  case 2, 3 -> new Rpc.Closed();
                  default -> echo(payload);
                });
    Map<Long, PeerId> inFlight = new HashMap<>();
    network.watch(
        (peer, in, effects, nowMs) -> {
          if (in instanceof In.Answered<Command, Rpc, Void> answered) {
            inFlight.remove(answered.exchange());
          } else if (in instanceof In.Failed<Command, Rpc, Void> failed) {
            inFlight.remove(failed.exchange());
          }
          for (var effect : effects) {
            if (effect instanceof Out.Ask<Rpc, Void, Event> ask) {
              assertThat(inFlight).as("one ping per peer at a time").doesNotContainValue(ask.to());
              inFlight.put(ask.exchange(), ask.to());
            }
          }
        });
    Map<Long, Integer> expectedResults = new HashMap<>();
    Map<Long, Integer> eventsAtCancel = new HashMap<>();
    for (long session = 1; session <= 30; session++) {
      expectedResults.put(session, random.nextInt(1, 5));
      start(network, session, random.nextInt(1, 4), expectedResults.get(session));
      network.runForMs(random.nextInt(200));
      if (random.nextInt(3) == 0) {
        long cancelled = random.nextLong(Math.max(1, session - 3), session + 1);
        network.command(network.peer(0), new Command.Cancel(cancelled));
        network.runForMs(0);
        expectedResults.remove(cancelled);
        eventsAtCancel.put(cancelled, events.getOrDefault(cancelled, List.of()).size());
      }
    }
    network.runForMs(3_600_000);

    expectedResults.forEach(
        (session, count) ->
            assertThat(events.get(session))
                .hasSize(count + 1)
                .endsWith(new Event.Finished(session)));
    eventsAtCancel.forEach(
        (session, count) -> assertThat(events.getOrDefault(session, List.of())).hasSize(count));
  }
}
