package io.kaiku.nat.relay.actor;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Transport;
import io.kaiku.nat.relay.core.AutoRelay;
import io.kaiku.nat.relay.core.RelayMessage;
import io.kaiku.nat.relay.core.Voucher;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.carrier.Requests.Frames;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.PeerFeed;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Registration;
import io.kaiku.reach.Port;
import io.kaiku.swarm.peers.PeerInfo;
import io.kaiku.swarm.peers.Peerstore;
import io.kaiku.swarm.peers.Provenance;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reaches others by way of relays, and is reached by way of those that it has reservations with.
 * Its actor is told nothing. One instance serves one peer.
 */
public final class RelayClientModule
    extends MachineModule<AutoRelay.Command, RelayMessage, AutoRelay.Timer, AutoRelay.Event> {
  private static final Logger LOG = LoggerFactory.getLogger(RelayClientModule.class);
  private static final Multiaddr CIRCUIT = Multiaddr.of("/p2p-circuit");

  /** Of one relay, that we tell others. */
  private static final int MOST_ADDRESSES = 4;

  /** Peers that one search for relays dials. */
  private static final int MOST_MET = 3;

  private final RelaySettings settings;
  private final boolean withPrivate;

  /**
   * A module with these settings.
   *
   * @param withPrivate whether relays at private addresses are found, too
   */
  public RelayClientModule(RelaySettings settings, boolean withPrivate) {
    super("reservations", AutoRelay.Command.class, List.of(RelayMessage.STOP));
    this.settings = settings;
    this.withPrivate = withPrivate;
  }

  /** Relays call us on substreams that no actor has to be alive for. */
  @Override
  public Optional<Transport> transport(ProtocolContext context) {
    return context
        .swarm()
        .circuits()
        .map(
            circuits -> {
              long deadlineMs = settings.requests().deadlineMs();
              CircuitTransport transport = new CircuitTransport(context, circuits, deadlineMs);
              var unused = context.swarm().handle(List.of(RelayMessage.STOP), transport::called);
              return transport;
            });
  }

  @Override
  protected Machine<AutoRelay.Command, RelayMessage, AutoRelay.Timer, AutoRelay.Event> machine(
      ProtocolContext context) {
    for (Multiaddr relay : settings.via()) {
      PeerId peer = relay.peerId().orElseThrow();
      context
          .peerstore()
          .update((store, now) -> store.add(peer, List.of(relay), Provenance.SEED, now));
    }
    return new AutoRelay(context.swarm().beliefs());
  }

  @Override
  protected Carrier<RelayMessage> carrier() {
    return new Ways(settings.requests());
  }

  /** A relay need not be reached through others. */
  @Override
  protected boolean isForAll() {
    return true;
  }

  @Override
  protected boolean isForDirect() {
    return true;
  }

  /** Who does not listen does not want to be called. */
  @Override
  protected AutoRelay.Keep whenSelfChanges(ProtocolContext context) {
    boolean hidden =
        !settings.serves()
            && !context.self().listenAddresses().isEmpty()
            && !context.self().isPublicOverIp4();
    int least = settings.via().isEmpty() ? settings.find() : Math.min(1, settings.find());
    return new AutoRelay.Keep(
        settings.via().stream().map(relay -> relay.peerId().orElseThrow()).distinct().toList(),
        hidden ? least : 0);
  }

  @Override
  protected void began(Life<AutoRelay.Command, RelayMessage> life) {
    Ways ways = (Ways) life.shared().carrier();
    Runnable look =
        () ->
            ways.feed.drain().stream()
                .filter(state -> state.protocols().contains(RelayMessage.HOP) && isOutside(state))
                .forEach(state -> life.self().tell(new AutoRelay.Found(state.peer())));
    ways.feed = life.context().swarm().feed(() -> life.shared().host().step(look));
  }

  private boolean isOutside(PeerState state) {
    return state.connections().stream()
        .anyMatch(way -> Port.isOutside(way.remoteAddress(), withPrivate));
  }

  /**
   * Dials relays that were met before, then strangers that peer exchange or the DHT has named. Who
   * talks to nobody outside its own network has no use for a relay.
   */
  private void search(ProtocolContext context) {
    if (context.swarm().peers().stream().noneMatch(this::isOutside)) {
      return;
    }
    context
        .peerstore()
        .ask(Peerstore::snapshot)
        .thenAccept(
            known -> {
              List<PeerInfo> others = new ArrayList<>(known);
              others.removeIf(
                  peer ->
                      peer.presence().connected()
                          || peer.addresses().stream()
                              .noneMatch(at -> Port.isOutside(at.address(), withPrivate)));
              Collections.shuffle(others, context.tools().random());
              Stream.concat(
                      others.stream()
                          .filter(peer -> peer.software().protocols().contains(RelayMessage.HOP))
                          .limit(MOST_MET - 1),
                      others.stream().filter(peer -> peer.software().protocols().isEmpty()))
                  .limit(MOST_MET)
                  .forEach(peer -> context.swarm().dial(peer.peer()));
            });
  }

  @Override
  protected void happened(AutoRelay.Event event, Life<AutoRelay.Command, RelayMessage> life) {
    Ways ways = (Ways) life.shared().carrier();
    switch (event) {
      case AutoRelay.Event.Held(PeerId relay, List<Multiaddr> addresses, var limit) ->
          ways.held(relay, addresses);
      case AutoRelay.Event.Search() -> search(life.context());
      case AutoRelay.Event.Lost(PeerId relay) -> ways.lost(relay);
      case AutoRelay.Event.Refused(PeerId relay, String why) ->
          life.context()
              .tools()
              .log()
              .warn(
                  "relay.refused", relay, () -> "nobody reaches us through " + relay + ": " + why);
    }
  }

  /** Asks relays, and says where they lead to us. */
  private static final class Ways implements Carrier<RelayMessage> {
    private final Requests.Bounds bounds;
    private final Map<PeerId, List<Multiaddr>> addresses = new LinkedHashMap<>();
    private final Map<PeerId, Registration> kept = new LinkedHashMap<>();
    private PeerFeed feed = PeerFeed.NONE;

    @SuppressWarnings("NullAway.Init") // start comes first
    private Requests<RelayMessage> requests;

    @SuppressWarnings("NullAway.Init") // start comes first
    private ProtocolContext context;

    Ways(Requests.Bounds bounds) {
      this.bounds = bounds;
    }

    @Override
    public void start(Host<RelayMessage> host) {
      context = host.context();
      requests = new Requests<>(bounds, List.of(new OnTheWire(context)));
      requests.start(host);
    }

    @Override
    public CompletionStage<RelayMessage> ask(PeerId relay, RelayMessage question) {
      return requests.ask(relay, question);
    }

    @Override
    public void stop() {
      feed.close();
      requests.stop();
      kept.values().forEach(Registration::close);
      context.self().relayed(List.of());
    }

    /**
     * A relay leads to us, where we have dialed it and where it says that it is. Of a public relay
     * only public addresses are of use.
     */
    void held(PeerId relay, List<Multiaddr> told) {
      List<Multiaddr> known =
          context.swarm().peer(relay).stream()
              .flatMap(state -> state.connections().stream())
              .filter(way -> way.direction() == Direction.OUTBOUND)
              .map(Connection::remoteAddress)
              .toList();
      boolean isPublic = known.stream().anyMatch(at -> at.scope() == AddressScope.PUBLIC);
      List<Multiaddr> useful =
          Stream.concat(known.stream(), told.stream().map(Multiaddr::withoutPeerId))
              .filter(at -> at.scope() == AddressScope.NAME || Port.isOutside(at, !isPublic))
              .filter(
                  at -> at.bytes().size() < Multiaddr.MAX_SIZE / 2 && at.components().size() < 8)
              .distinct()
              .limit(MOST_ADDRESSES)
              .toList();
      if (addresses.put(relay, useful) == null) {
        LOG.info("peer {} is reached through the relay {}", context.localPeer(), relay);
      }
      kept.computeIfAbsent(relay, context.swarm()::protect);
      tell();
    }

    /** It does not any more. */
    void lost(PeerId relay) {
      addresses.remove(relay);
      Registration protection = kept.remove(relay);
      if (protection != null) {
        protection.close();
      }
      tell();
    }

    private void tell() {
      context
          .self()
          .relayed(
              addresses.entrySet().stream()
                  .flatMap(
                      each ->
                          each.getValue().stream()
                              .map(at -> at.withoutPeerId().withPeerId(each.getKey()))
                              .map(at -> at.encapsulate(CIRCUIT)))
                  .toList());
    }
  }

  /** A question to a relay, and its answer; {@link RelayServiceModule} answers those of others. */
  private record OnTheWire(ProtocolContext context) implements Requests.Protocol<RelayMessage> {
    @Override
    public String id() {
      return RelayMessage.HOP;
    }

    @Override
    public boolean isServed() {
      return false;
    }

    @Override
    public Frames question() {
      return Frames.one(RelayMessage.MAX_BYTES);
    }

    @Override
    public Frames answer(RelayMessage question) {
      return Frames.one(RelayMessage.MAX_BYTES);
    }

    @Override
    public List<Bytes> encode(RelayMessage message) {
      return List.of(message.hop(nowSeconds()));
    }

    @Override
    public RelayMessage readQuestion(Connection way, List<Bytes> frames) {
      throw new IllegalStateException("it is not served");
    }

    @Override
    public RelayMessage readAnswer(Connection way, List<Bytes> frames) throws MalformedException {
      RelayMessage answer = RelayMessage.ofHop(frames.getFirst(), nowSeconds());
      if (answer instanceof RelayMessage.Reserved reserved && !reserved.voucher().isEmpty()) {
        Voucher.check(reserved.voucher(), way.remotePeer(), context.localPeer(), nowSeconds());
      }
      return answer;
    }

    private long nowSeconds() {
      return context.tools().clock().nowMs() / 1_000;
    }
  }
}
