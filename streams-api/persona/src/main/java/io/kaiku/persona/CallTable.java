package io.kaiku.persona;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.concurrent.SerialExecutor;
import io.kaiku.node.protocol.PeerFeed;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.ProtocolInUseException;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.resume.CarrierNetwork;
import io.kaiku.resume.ResumableStreams;
import io.kaiku.resume.ResumeSettings;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.Registration;
import io.kaiku.streams.datagram.PeerDatagrams;
import io.kaiku.streams.internal.spi.ApiStages;
import io.kaiku.streams.internal.spi.DatagramAccess;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Knows which connections belong to which remote persona, and runs resumable substreams on them. A
 * substream therefore continues when either side changes its transport identity: it makes the
 * caller call again. Thread-safe.
 *
 * <p>{@link ResumableStreams} calls this class under its own lock, and so is never called under the
 * lock of this class.
 */
final class CallTable implements CarrierNetwork {
  private static final Logger LOG = LoggerFactory.getLogger(CallTable.class);

  /** The protocol of carriers. It hides the application's protocols from identify. */
  private static final String PROTOCOL = "/kaiku/persona/1.0.0";

  /**
   * Closes a connection because the calls on it are over, so that the remote side does not resume
   * them.
   */
  private static final ErrorCode HANG_UP = new ErrorCode(0x4b50_0001);

  private static final String ENDED = "the call has ended";

  /**
   * The number of links from which on inbound calls are refused. For strangers it is half of that.
   */
  private static final int MAX_LINKS = 1_024;

  private static final int MAX_LINKS_PER_PERSONA = 16;

  private record Ends(Endpoint local, PeerId remote) {
    List<Connection> connections() {
      return local.swarm().peer(remote).map(PeerState::connections).orElse(List.of());
    }
  }

  /**
   * A pair of transport identities, from its disclosure until it is neither connected nor being
   * connected.
   */
  private static final class Link {
    final Ends ends;
    final PeerId persona;
    int setups;
    boolean wasIdle;

    Link(Ends ends, PeerId persona) {
      this.ends = ends;
      this.persona = persona;
    }
  }

  /** What is known of one remote persona, for as long as it has a link or an outbound call. */
  private static final class Conversation {
    final List<Link> links = new ArrayList<>();
    final List<Handle> outbound = new ArrayList<>();

    /** The latest inbound call, unless the application has closed one since. */
    @Nullable Handle inbound;

    /** The call that has last disclosed a transport identity. */
    @Nullable Handle latest;

    @Nullable CompletableFuture<?> redial;

    Optional<Call> openCall() {
      Stream<Handle> preferred =
          Stream.concat(Stream.ofNullable(latest), Stream.ofNullable(inbound));
      return Stream.concat(preferred, outbound.stream().filter(call -> call.isSetUp))
          .filter(call -> !call.isClosed)
          .findFirst()
          .map(call -> call);
    }
  }

  private final ResumableStreams streams;
  private final CallDatagrams datagrams;
  private final Map<Ends, Link> links = new HashMap<>();
  private final Map<PeerId, Conversation> conversations = new HashMap<>();

  /**
   * Creates an empty table.
   *
   * @param anchor the peer whose settings, timers and counters are used
   * @param onTick runs four times a second while there are substreams or datagram flows
   */
  CallTable(Endpoint anchor, Runnable onTick) {
    ResumeSettings settings = anchor.peer().runtime().resumeSettings();
    streams =
        new ResumableStreams(
            settings, this, anchor.tools(), anchor.peer().counters("resume"), used -> onTick.run());
    datagrams = new CallDatagrams(anchor.tools().alarms(), onTick);
  }

  CallDatagrams datagrams() {
    return datagrams;
  }

  /** Implements {@link Persona#accept}. */
  Registration accept(BiConsumer<Call, PeerSubstream> handler, List<String> protocols) {
    try {
      return streams.handle(protocols, substream -> dispatch(handler, substream))::close;
    } catch (ProtocolInUseException e) {
      throw new KaikuException.AlreadyServed(protocols, e);
    }
  }

  private void dispatch(BiConsumer<Call, PeerSubstream> handler, Substream substream) {
    Call call = callOf(substream).orElse(null);
    if (call == null) {
      substream.reset(ErrorCode.GATED);
      return;
    }
    ApiStages.runCallback(
        () -> {
          try {
            handler.accept(call, new PeerSubstream(substream));
          } catch (RuntimeException | Error thrown) {
            LOG.warn("a handler of {} threw; the substream is reset", substream.protocol(), thrown);
            substream.reset(ErrorCode.NO_ERROR);
          }
        });
  }

  /** Accepts carriers on a peer and follows its connections, until it stops. */
  void serve(Endpoint local) {
    var unused = local.swarm().handle(List.of(PROTOCOL), carrier -> onCarrier(local, carrier));
    var unusedDatagrams =
        local
            .swarm()
            .handle(
                List.of(CallDatagrams.PROTOCOL),
                control ->
                    callOf(control)
                        .ifPresentOrElse(
                            call -> datagrams.onControl(local, call, control),
                            () -> control.reset(ErrorCode.GATED)));
    var feed = new CompletableFuture<PeerFeed>();
    var changes =
        SerialExecutor.onVirtualThreads(
            "kaiku-calls", () -> feed.join().drain().forEach(state -> onChange(local, state)));
    feed.complete(local.swarm().feed(changes::wake));
    var unusedStop = local.peer().stopped().whenComplete((done, failure) -> onStopped(local));
  }

  private void onCarrier(Endpoint local, Substream carrier) {
    linkOf(new Ends(local, carrier.connection().remotePeer()))
        .ifPresentOrElse(
            link -> streams.accept(link.persona, carrier), () -> carrier.reset(ErrorCode.GATED));
  }

  private void onChange(Endpoint local, PeerState state) {
    Link link = linkOf(new Ends(local, state.peer())).orElse(null);
    if (link == null) {
      return;
    }
    boolean hasHungUp =
        state
            .left()
            .filter(end -> end.by() == End.By.PEER && end.code().equals(HANG_UP))
            .isPresent();
    if (removeIfUnused(link) && hasHungUp) {
      hangUp(link.persona, End.By.PEER);
    } else {
      streams.onConnectionsChanged(link.persona);
    }
  }

  private void onStopped(Endpoint local) {
    List<Link> lost;
    synchronized (this) {
      lost = links.values().stream().filter(link -> link.ends.local.equals(local)).toList();
      lost.forEach(this::remove);
    }
    lost.forEach(link -> streams.onConnectionsChanged(link.persona));
  }

  // Calls and links

  /**
   * Adds a call that this persona makes.
   *
   * @param signal connects it, also again after its connection is lost; may block
   */
  synchronized Handle outbound(PeerId persona, String service, Consumer<Handle> signal) {
    var call = new Handle(persona, service, Optional.of(signal));
    conversationOf(persona).outbound.add(call);
    return call;
  }

  /** Returns whether one more inbound call is within the limits. */
  synchronized boolean hasRoom(PeerId persona, boolean isStranger) {
    return links.size() < (isStranger ? MAX_LINKS / 2 : MAX_LINKS)
        && endsOf(persona).size() < MAX_LINKS_PER_PERSONA;
  }

  /**
   * Disconnects the callers that have no substream now and had none at the previous sweep. They can
   * call again.
   */
  void closeIdleLinks() {
    Set<PeerId> busy = new HashSet<>(streams.owners());
    busy.addAll(datagrams.personas());
    synchronized (this) {
      for (Link link : List.copyOf(links.values())) {
        boolean isIdle =
            link.setups == 0
                && !busy.contains(link.persona)
                && conversationOf(link.persona).outbound.isEmpty();
        if (isIdle && link.wasIdle) {
          link.ends.local.peer().disconnect(link.ends.remote, ErrorCode.GARBAGE_COLLECTED);
          remove(link);
        }
        link.wasIdle = isIdle;
      }
    }
  }

  /** Returns a call that this persona takes. It counts from {@link #link} on. */
  Handle inbound(PeerId persona, String service) {
    return new Handle(persona, service, Optional.empty());
  }

  /**
   * Attributes the connections between two transport identities to the persona of a call.
   *
   * @param local an endpoint of which the caller is a user
   * @return a registration to close when the set-up of the call has ended, whatever its outcome
   */
  synchronized Registration link(Endpoint local, PeerId remote, Handle call) {
    var ends = new Ends(local, remote);
    linkOf(ends).filter(other -> !other.persona.equals(call.persona)).ifPresent(this::remove);
    Conversation conversation = conversationOf(call.persona);
    conversation.latest = call;
    if (call.signal.isEmpty()) {
      conversation.inbound = call;
    }
    Link link = links.computeIfAbsent(ends, absent -> new Link(ends, call.persona));
    if (!conversation.links.contains(link)) {
      var unused = local.retain();
      conversation.links.add(link);
    }
    link.setups++;
    return () -> endSetup(link, call);
  }

  private void endSetup(Link link, Handle call) {
    boolean isUnwanted;
    synchronized (this) {
      link.setups--;
      link.wasIdle = false;
      call.isSetUp = true;
      removeIfUnused(link);
      boolean isUp = link.equals(links.get(link.ends));
      if (isUp && call.signal.isEmpty() && !call.isClosed) {
        // The application may have closed an earlier call during the set-up.
        conversationOf(link.persona).inbound = call;
      }
      isUnwanted = isUp && !hasCalls(link.persona);
    }
    if (isUnwanted) {
      hangUp(link.persona, End.By.US);
    } else {
      streams.onConnectionsChanged(link.persona);
    }
  }

  private synchronized boolean removeIfUnused(Link link) {
    return link.setups == 0 && link.ends.connections().isEmpty() && remove(link);
  }

  private boolean remove(Link link) {
    if (!links.remove(link.ends, link)) {
      return false;
    }
    conversationOf(link.persona).links.remove(link);
    removeIfEmpty(link.persona);

    link.ends.local.release();
    return true;
  }

  private void removeIfEmpty(PeerId persona) {
    conversations.computeIfPresent(
        persona, (key, known) -> known.links.isEmpty() && known.outbound.isEmpty() ? null : known);
  }

  private boolean hasCalls(PeerId persona) {
    Conversation conversation = conversations.get(persona);
    return conversation != null
        && (conversation.inbound != null || !conversation.outbound.isEmpty());
  }

  /**
   * Ends the calls with a persona, and their substreams and connections. Calls that are being set
   * up go on.
   */
  private void hangUp(PeerId persona, End.By by) {
    boolean staysConnected;
    synchronized (this) {
      Conversation conversation = conversationOf(persona);
      conversation.outbound.forEach(call -> call.isClosed = call.isSetUp);
      conversation.outbound.removeIf(call -> call.isClosed);
      for (Link link : List.copyOf(conversation.links)) {
        if (link.setups == 0) {
          link.ends.local.peer().disconnect(link.ends.remote, HANG_UP);
          remove(link);
        }
      }
      staysConnected = !connections(persona).isEmpty();
      removeIfEmpty(persona);
    }
    if (staysConnected) {
      datagrams.reset(persona);
    }
    if (by == End.By.US && staysConnected) {
      // Without HANG_UP, the remote side would try to resume substreams that were abandoned.
      streams.reset(persona, ErrorCode.SHUTDOWN, ENDED);
    } else {
      streams.abandon(persona, new End(by, ErrorCode.SHUTDOWN, ENDED));
    }
  }

  /** Ends all calls. */
  void close() {
    List<PeerId> personas;
    synchronized (this) {
      personas = List.copyOf(conversations.keySet());
    }
    personas.forEach(persona -> hangUp(persona, End.By.US));
    streams.stop();
  }

  /** Returns the call to which a new inbound substream belongs, unless that has just ended. */
  private synchronized Optional<Call> callOf(Substream substream) {
    return linkOf(substream.connection()).flatMap(link -> conversationOf(link.persona).openCall());
  }

  private Conversation conversationOf(PeerId persona) {
    return conversations.computeIfAbsent(persona, absent -> new Conversation());
  }

  private synchronized Optional<Link> linkOf(Ends ends) {
    return Optional.ofNullable(links.get(ends));
  }

  private synchronized Optional<Link> linkOf(Connection connection) {
    return links.values().stream()
        .filter(
            link ->
                link.ends.remote.equals(connection.remotePeer())
                    && link.ends.connections().contains(connection))
        .findFirst();
  }

  private synchronized List<Ends> endsOf(PeerId persona) {
    Conversation conversation = conversations.get(persona);
    return conversation == null
        ? List.of()
        : conversation.links.stream().map(link -> link.ends).toList();
  }

  // Carriers

  @Override
  public List<Connection> connections(PeerId persona) {
    return endsOf(persona).stream().flatMap(ends -> ends.connections().stream()).toList();
  }

  @Override
  public CompletionStage<?> connect(PeerId persona, Direction direction) {
    CompletionStage<?> connected =
        connections(persona).isEmpty()
            ? redial(persona)
            : CompletableFuture.completedStage(persona);
    return connected.thenCompose(
        done ->
            CompletableFuture.allOf(
                endsOf(persona).stream()
                    .map(ends -> ends.local.swarm().upgraded(ends.remote).toCompletableFuture())
                    .toArray(CompletableFuture[]::new)));
  }

  private synchronized CompletionStage<?> redial(PeerId persona) {
    Conversation conversation = conversations.get(persona);
    if (conversation == null || conversation.outbound.isEmpty()) {
      return CompletableFuture.failedStage(
          new IOException("the connection is lost, and only the caller can call again"));
    }
    if (conversation.redial == null || conversation.redial.isDone()) {
      Handle call = conversation.outbound.getLast();
      conversation.redial =
          CompletableFuture.runAsync(
              () -> call.signal.orElseThrow().accept(call), ApiStages::runCallback);
    }
    return conversation.redial;
  }

  @Override
  public CompletionStage<Substream> open(Connection connection) {
    return linkOf(connection)
        .map(link -> link.ends.local.swarm().openOn(connection, PROTOCOL))
        .orElseGet(
            () ->
                CompletableFuture.failedStage(
                    new SwarmException.NotConnected(connection.remotePeer())));
  }

  /** The application's view of a call. */
  final class Handle implements Call {
    private final PeerId persona;
    private final String service;

    /** Connects the call; empty if it is inbound. */
    private final Optional<Consumer<Handle>> signal;

    private boolean isSetUp;
    private volatile boolean isClosed;

    private Handle(PeerId persona, String service, Optional<Consumer<Handle>> signal) {
      this.persona = persona;
      this.service = service;
      this.signal = signal;
    }

    @Override
    public PeerId persona() {
      return persona;
    }

    @Override
    public String service() {
      return service;
    }

    boolean isClosed() {
      return isClosed;
    }

    @Override
    public boolean isDirect() {
      return connections(persona).stream().anyMatch(connection -> !connection.relayed());
    }

    @Override
    public CompletionStage<PeerSubstream> open(String protocol) {
      CompletionStage<Substream> opened =
          isClosed
              ? CompletableFuture.failedStage(new IOException(ENDED))
              : streams.open(persona, protocol);
      return ApiStages.translated(
          opened.thenApply(PeerSubstream::new),
          cause -> new KaikuException.SubstreamFailed(persona, List.of(protocol), cause));
    }

    @Override
    public CompletionStage<PeerDatagrams> openDatagrams(String protocol) {
      CompletionStage<?> connected =
          isClosed
              ? CompletableFuture.failedStage(new IOException(ENDED))
              : connect(persona, Direction.OUTBOUND);
      return ApiStages.translated(
          connected.thenCompose(
              done ->
                  DatagramAccess.bestOf(connections(persona))
                      .flatMap(
                          best ->
                              linkOf(best)
                                  .map(
                                      link ->
                                          datagrams.open(link.ends.local, best, persona, protocol)))
                      .orElseGet(
                          () ->
                              CompletableFuture.failedStage(
                                  new SwarmException.NotConnected(persona)))),
          cause -> new KaikuException.SubstreamFailed(persona, List.of(protocol), cause));
    }

    @Override
    public void close() {
      synchronized (CallTable.this) {
        Conversation conversation = conversations.get(persona);
        if (!isClosed && conversation != null) {
          conversation.outbound.remove(this);
          if (signal.isEmpty()) {
            conversation.inbound = null;
          }
          removeIfEmpty(persona);
        }
        boolean isLast = !isClosed && !hasCalls(persona);
        isClosed = true;
        if (!isLast) {
          return;
        }
      }
      hangUp(persona, End.By.US);
    }

    @Override
    public String toString() {
      return "call with " + persona + " for " + service;
    }
  }
}
