package io.kaiku.gossipsub.core;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.gossipsub.actor.GossipsubSettings;
import io.kaiku.gossipsub.core.Gossipsub.RetainedState;
import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.Control;
import io.kaiku.gossipsub.core.rpc.Rpc.IHave;
import io.kaiku.gossipsub.core.rpc.Rpc.Prune;
import io.kaiku.gossipsub.core.rpc.Rpc.SubOpts;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** A router whose neighbours are played by the test. It records the effects of the last input. */
final class TestRouter {
  static final PeerId SELF = SimPeer.numbered(0);

  final Gossipsub gossipsub;
  final List<Out<Rpc, GossipsubTimer, GossipsubEvent>> effects = new ArrayList<>();
  final TestNetworkStatus network = new TestNetworkStatus();
  long nowMs = 1_000_000;
  private final Outbox<Rpc, GossipsubTimer, GossipsubEvent> outbox = new Outbox<>();
  final MessageAuthor author = GossipsubNetwork.author(SELF);
  private final GossipsubConfig config;

  /**
   * Returns a router with these overrides of {@code kaiku.gossipsub} that has joined topic {@code
   * t}.
   */
  static TestRouter with(String settings, String dataCentre) {
    Config all =
        ConfigFactory.parseString(settings)
            .withFallback(ConfigFactory.defaultReference().getConfig("kaiku.gossipsub"))
            .resolve();
    return new TestRouter(GossipsubSettings.parse(all, dataCentre, false).router()).join("t");
  }

  TestRouter(GossipsubConfig config) {
    this(config, null);
  }

  private TestRouter(GossipsubConfig config, @Nullable RetainedState retained) {

    this.config = config;
    this.gossipsub = new Gossipsub(SELF, config, network, new SplittableRandom(1), retained);
  }

  /** Returns the router that replaces this one after a crash, joined to {@code t}. */
  TestRouter restarted() {
    TestRouter successor = new TestRouter(config, gossipsub.retained());
    successor.nowMs = nowMs;
    return successor.join("t");
  }

  static PeerId peer(int number) {
    return SimPeer.numbered(number);
  }

  TestRouter command(GossipsubCommand command) {
    return handle(new In.Do<>(command));
  }

  TestRouter publish(long token, String topic, Bytes data) {
    var policy = gossipsub.context.topics.configOf(topic).policy();
    return command(new GossipsubCommand.Publish(token, author.create(topic, data, policy, false)));
  }

  TestRouter setAppScore(int peer, double score) {
    return command(new GossipsubCommand.SetAppScore(peer(peer), score));
  }

  Score scoreOf(int peer) {
    return gossipsub.context.scorer.scoreOf(gossipsub.context.peers.get(peer(peer)));
  }

  /** Receives an RPC, and completes the validation of its messages with the given result. */
  TestRouter receiveAndValidate(int from, Rpc rpc, GossipsubCommand.ValidationResult result) {
    receive(from, rpc)
        .events(GossipsubEvent.Validate.class)
        .forEach(
            request -> command(new GossipsubCommand.CompleteValidation(request.ticket(), result)));
    return this;
  }

  /** Connects Kaiku peers of a data centre that subscribe to the topic. */
  TestRouter withKaikuPeers(String topic, String dataCentre, int first, int last) {
    String protocol = Gossipsub.PROTOCOLS.getFirst();
    IntStream.rangeClosed(first, last)
        .forEach(
            peer ->
                up(peer, Direction.INBOUND, protocol)
                    .receive(peer, Gossipsub.hello(protocol, dataCentre).orElseThrow())
                    .receive(peer, sub(topic)));
    return this;
  }

  /** Advances the clock by a fifth of a heartbeat and fires the repair timer. */
  TestRouter repairTick() {
    nowMs += config.timing().heartbeatMs() / 5;
    return handle(new In.Fired<>(GossipsubTimer.REPAIR));
  }

  /** Returns the numbers of the peers that were sent a matching RPC. */
  List<Integer> recipientsOf(Predicate<Rpc> filter) {
    return recipients().stream()
        .map(peer -> peer.bytes().beInt(34))
        .distinct()
        .filter(peer -> sentTo(peer).stream().anyMatch(filter))
        .toList();
  }

  List<Integer> controlRecipients(Function<Control, List<?>> part) {
    return recipientsOf(rpc -> !part.apply(rpc.control()).isEmpty());
  }

  List<Integer> messageRecipients() {
    return recipientsOf(rpc -> !rpc.messages().isEmpty());
  }

  TestRouter join(String topic) {
    return command(new GossipsubCommand.Subscribe(List.of(topic)));
  }

  TestRouter up(int peer) {
    return up(peer, Direction.INBOUND, "/meshsub/1.1.0");
  }

  TestRouter up(int peer, Direction direction, String protocol) {
    try {
      Multiaddr address = Multiaddr.parse("/memory/1");
      return handle(new In.PeerUp<>(peer(peer), new PeerLink(direction, protocol, false, address)));
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }

  TestRouter down(int peer) {
    return handle(new In.PeerDown<>(peer(peer)));
  }

  TestRouter receive(int from, Rpc rpc) {
    return handle(new In.Received<>(peer(from), rpc));
  }

  /** Connects the peers with these numbers, which subscribe to the topic. */
  TestRouter withPeers(String topic, int first, int last) {
    IntStream.rangeClosed(first, last).forEach(peer -> up(peer).receive(peer, sub(topic)));
    return this;
  }

  /** Advances the clock by one heartbeat and fires its timer. */
  TestRouter heartbeats() {
    nowMs += config.timing().heartbeatMs();
    return handle(new In.Fired<>(GossipsubTimer.HEARTBEAT));
  }

  TestRouter heartbeats(int times) {
    for (int i = 0; i < times; i++) {
      heartbeats();
    }
    return this;
  }

  TestRouter handle(In<GossipsubCommand, Rpc, GossipsubTimer> in) {
    effects.clear();
    gossipsub.handle(in, nowMs, outbox);
    outbox.drain(effects::add);
    return this;
  }

  List<Rpc> sentTo(int peer) {
    List<Rpc> sent = new ArrayList<>();
    for (var effect : effects) {
      if (effect instanceof Out.Send<Rpc, GossipsubTimer, GossipsubEvent>(var to, var rpc)
          && to.equals(peer(peer))) {
        sent.add(rpc);
      }
    }
    return sent;
  }

  /** Returns the recipient of each RPC that was sent. */
  List<PeerId> recipients() {
    List<PeerId> peers = new ArrayList<>();
    for (var effect : effects) {
      if (effect instanceof Out.Send<Rpc, GossipsubTimer, GossipsubEvent>(var to, var rpc)) {
        peers.add(to);
      }
    }
    return peers;
  }

  <V extends GossipsubEvent> List<V> events(Class<V> type) {
    List<V> events = new ArrayList<>();
    for (var effect : effects) {
      if (effect instanceof Out.Emit<Rpc, GossipsubTimer, GossipsubEvent>(var event)
          && type.isInstance(event)) {
        events.add(type.cast(event));
      }
    }
    return events;
  }

  int dropped(DropReason reason) {
    return events(GossipsubEvent.Dropped.class).stream()
        .filter(dropped -> dropped.reason() == reason)
        .mapToInt(GossipsubEvent.Dropped::count)
        .sum();
  }

  static Rpc sub(String... topics) {
    return Rpc.control(
        List.of(topics).stream().map(topic -> new SubOpts(topic, true)).toList(),
        List.of(),
        List.of());
  }

  static Rpc unsub(String topic) {
    return Rpc.control(List.of(new SubOpts(topic, false)), List.of(), List.of());
  }

  static Rpc graft(String... topics) {
    return Rpc.control(List.of(), List.of(topics), List.of());
  }

  static Rpc prune(String topic, long backoffSeconds) {
    return Rpc.control(List.of(), List.of(), List.of(new Prune(topic, backoffSeconds, List.of())));
  }

  static Rpc ihave(String topic, List<Bytes> ids) {
    return Rpc.gossip(List.of(new IHave(topic, ids)), List.of());
  }

  static Rpc iwant(List<Bytes> ids) {
    return Rpc.gossip(List.of(), ids);
  }

  static Rpc rpcOf(GossipMessage... messages) {
    return Rpc.ofMessages(List.of(messages));
  }

  /** Returns a message by the peer with this number, with a dummy signature. */
  static GossipMessage signedBy(int peer, String topic, String data) {
    return GossipsubNetwork.author(peer(peer))
        .create(topic, Bytes.utf8(data), SignaturePolicy.STRICT_SIGN, false);
  }

  /**
   * Returns a message of topic {@code t} with any sequence number, as other implementations send.
   */
  static GossipMessage numbered(int peer, long seqno) {
    Bytes author = peer(peer).bytes();
    try {
      return GossipMessage.decode(
          Bytes.fromHex(
              String.format(
                  Locale.ROOT, "0a%02x%s1a08%016x2201742a00", author.size(), author.hex(), seqno)));
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }

  static List<Bytes> ids(int count) {
    return IntStream.range(0, count).mapToObj(i -> Bytes.utf8("id number " + i)).toList();
  }

  /** Merges the control messages of several RPCs. */
  static Control control(List<Rpc> rpcs) {
    return new Control(
        rpcs.stream().flatMap(rpc -> rpc.control().ihave().stream()).toList(),
        rpcs.stream().flatMap(rpc -> rpc.control().iwant().stream()).toList(),
        rpcs.stream().flatMap(rpc -> rpc.control().graft().stream()).toList(),
        rpcs.stream().flatMap(rpc -> rpc.control().prune().stream()).toList());
  }
}
