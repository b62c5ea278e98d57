package io.kaiku.records.core;

import static io.kaiku.records.core.RecordFixtures.START_MS;
import static io.kaiku.records.core.RecordFixtures.identity;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kademlia.core.Key;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.records.core.RecordEvent.Metric;
import io.kaiku.records.core.RecordMessage.Response;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.function.LongFunction;
import java.util.random.RandomGenerator;

/**
 * Simulated peers whose lookups are instant and exact, and whose messages pass through the codec. A
 * test can set their clocks and falsify their responses.
 */
final class RecordCluster {
  static final int K = 20;
  static final long ROUND_TRIP_MS = 100;

  /** Replaces a server's response, given the request and the honest response. Null sends none. */
  interface Fault extends BiFunction<RecordMessage, Response, Response> {}

  /** Makes a server reject the protocol, as a DHT server without the module does. */
  static final Fault UNSUPPORTED =
      (request, honest) -> new Response(ServerOutcome.UNSUPPORTED, 0, List.of(), List.of());

  static final Fault SILENT = (request, honest) -> null;

  final SimNetwork<RecordCommand, RecordMessage, RecordTimer, RecordEvent> network;
  final List<Node> servers = new ArrayList<>();

  /** The size of all responses so far. */
  long responseBytes;

  private final Map<PeerId, Node> nodes = new HashMap<>();
  private final Map<Long, RecordEvent.Result> results = new HashMap<>();
  private long lastRequestId;

  RecordCluster(long seed, int serverCount) {
    network = SimNetwork.seeded(seed, (id, random) -> nodes.get(id).boot(random));
    network.latency(Latency.constant(ROUND_TRIP_MS / 2)).told(this::onEvent);
    for (int i = 0; i < serverCount; i++) {
      addServer(1_000);
    }
  }

  Node addServer(int maxEntries) {
    servers.add(new Node(maxEntries));
    return servers.getLast();
  }

  Node addClient() {
    return new Node(0);
  }

  long nowMs() {
    return START_MS + network.nowMs();
  }

  /** Returns the values that a new reader gets. */
  List<String> values() {
    return RecordFixtures.valuesOf(addClient().read().entries());
  }

  /** Stores entries on a server, as a third party's repair does. */
  void plant(Node server, List<SignedEntry> entries) {
    for (SignedEntry entry : entries) {
      assertThat(
              server.machine.restore(
                  entry, new Origin("planted", false), entry.timestampMs(), event -> {}))
          .isTrue();
    }
    network.command(server.peer, new RecordCommand.Start());
  }

  private void onEvent(
      SimPeer<RecordCommand, RecordMessage, RecordTimer, RecordEvent> peer, RecordEvent event) {
    Node node = nodes.get(peer.id());
    switch (event) {
      case RecordEvent.FindServers lookup when node.isLookupDelayed ->
          node.delayedLookups.add(() -> onEvent(peer, lookup));
      case RecordEvent.FindServers(long number, Bytes key) -> {
        Key target = Key.of(key);
        List<PeerId> closest =
            servers.stream()
                .filter(server -> server != node && server.peer.alive())
                .sorted(Comparator.comparing(server -> server.key, target::compareDistances))
                .limit(K)
                .map(server -> server.peer.id())
                .toList();
        network.command(
            peer,
            closest.isEmpty()
                ? new RecordCommand.LookupFailed(number, "no DHT server responded")
                : new RecordCommand.ServersFound(number, closest));
      }
      case RecordEvent.Result result ->
          assertThat(results.put(result.requestId(), result)).as("an earlier result").isNull();
      case RecordEvent.Warning warning -> node.warnings.add(warning);
      case RecordEvent.Counted(var metric, int times) ->
          node.counts.merge(metric, times, Integer::sum);
      default -> {
        // There is no datastore.
      }
    }
  }

  /** One peer. */
  final class Node {
    final int number = nodes.size();
    final Key key = Key.of(identity(number).peerId());
    final List<RecordEvent.Warning> warnings = new ArrayList<>();
    final Map<Metric, Integer> counts = new HashMap<>();
    final SimPeer<RecordCommand, RecordMessage, RecordTimer, RecordEvent> peer;
    private final int maxEntries;
    final List<Runnable> delayedLookups = new ArrayList<>();
    boolean isLookupDelayed;
    long clockOffsetMs;
    Fault fault = (request, honest) -> honest;
    Renewals renewals = new Renewals();
    RecordMachine machine;

    private Node(int maxEntries) {
      this.maxEntries = maxEntries;
      nodes.put(identity(number).peerId(), this);
      peer = network.add(identity(number).peerId());
    }

    private Machine<RecordCommand, RecordMessage, RecordTimer, RecordEvent> boot(
        RandomGenerator random) {
      var config = new RecordMachine.Config(K, maxEntries);
      machine =
          new RecordMachine(identity(number), config, renewals, RecordFixtures::verify, random);
      return (in, virtualMs, out) -> {
        var effects = new Outbox<RecordMessage, RecordTimer, RecordEvent>();
        machine.handle(translate(in), START_MS + virtualMs + clockOffsetMs, effects);
        effects.drain(effect -> perform(in, effect, out));
      };
    }

    private In<RecordCommand, RecordMessage, RecordTimer> translate(
        In<RecordCommand, RecordMessage, RecordTimer> in) {
      try {
        return switch (in) {
          case In.Asked(var from, long id, RecordMessage request) ->
              new In.Asked<>(from, id, RecordCodec.decodeRequest(RecordCodec.encode(request)));
          case In.Answered(long id, Response response)
              when response.outcome() == ServerOutcome.UNSUPPORTED ->
              new In.Failed<>(id, new Reason(ErrorCode.PROTOCOL_NEGOTIATION_FAILED, "unsupported"));
          case In.Answered(long id, RecordMessage response) -> {
            Bytes encoded = RecordCodec.encode(response);
            responseBytes += encoded.size();
            yield new In.Answered<>(id, RecordCodec.decodeResponse(encoded));
          }
          default -> in;
        };
      } catch (MalformedException e) {
        if (in instanceof In.Answered<?, ?, ?> answered) {
          return new In.Failed<>(answered.exchange(), new Reason(ErrorCode.PROTOCOL_VIOLATION, ""));
        }
        throw new AssertionError("the state machine has sent a malformed request", e);
      }
    }

    private void perform(
        In<RecordCommand, RecordMessage, RecordTimer> in,
        Out<RecordMessage, RecordTimer, RecordEvent> effect,
        Outbox<RecordMessage, RecordTimer, RecordEvent> out) {
      switch (effect) {
        case Out.Reply(long id, Response honest) -> {
          Response response =
              fault.apply((RecordMessage) ((In.Asked<?, ?, ?>) in).question(), honest);
          if (response != null) {
            out.reply(id, response);
          }
        }
        case Out.Ask(var to, long id, RecordMessage request) -> out.ask(to, id, request);
        case Out.After(long delayMs, RecordTimer timer) -> out.after(delayMs, timer);
        case Out.Emit(RecordEvent event) -> out.emit(event);
        default -> throw new AssertionError(effect);
      }
    }

    SignedGrant grant(int slot) {
      return RecordFixtures.grant(slot, identity(number));
    }

    SignedGrant grant(int slot, long fromMs, long untilMs) {
      return RecordFixtures.grant(RecordFixtures.NAME, slot, identity(number), fromMs, untilMs);
    }

    /** Sends a command without running the simulation, and returns its request ID. */
    long submit(LongFunction<RecordCommand> command) {
      network.command(peer, command.apply(++lastRequestId));
      return lastRequestId;
    }

    RecordEvent.Result await(long requestId) {
      assertThat(network.runUntil(() -> results.containsKey(requestId), 600_000)).isTrue();
      return results.get(requestId);
    }

    RecordEvent.Result tryWrite(SignedGrant grant, String value) {
      return await(submit(id -> new RecordCommand.Write(id, grant, Bytes.utf8(value))));
    }

    RecordEvent.Result tryRead() {
      return await(submit(id -> new RecordCommand.Read(id, RecordFixtures.KEY)));
    }

    RecordEvent.WriteDone write(SignedGrant grant, String value) {
      return expect(RecordEvent.WriteDone.class, tryWrite(grant, value));
    }

    RecordEvent.ReadDone read() {
      return expect(RecordEvent.ReadDone.class, tryRead());
    }

    /** Restarts the process, which loses all state. */
    void restart() {
      network.kill(peer);
      renewals = new Renewals();
      network.restart(peer);
    }

    List<Metric> warningKinds() {
      return warnings.stream().map(RecordEvent.Warning::kind).toList();
    }
  }

  static <T> T expect(Class<T> type, RecordEvent.Result result) {
    assertThat(result).isInstanceOf(type);
    return type.cast(result);
  }
}
