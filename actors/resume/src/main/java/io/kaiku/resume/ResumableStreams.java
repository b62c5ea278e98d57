package io.kaiku.resume;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.netty.connection.FairMemoryBudget;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.protocol.ProtocolInUseException;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.node.protocol.Tools;
import io.kaiku.resume.core.ResumeFrame;
import io.kaiku.resume.core.ResumeSession;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The resumable substreams of one local identity, and the handlers of their protocols. A substream
 * is found by its owner and its ID, so the ID is of no use to any other peer. Thread-safe.
 */
public final class ResumableStreams {
  /** The protocol ID of carriers. */
  public static final String PROTOCOL = "/kaiku/resume/1.0.0";

  private static final long TICK_MS = 250;

  /** Null if the caller opens the first carrier of each substream. */
  private final @Nullable CarrierNetwork network;

  /** The memory that is reserved for each substream from its start. */
  private final int baseBytes;

  private final Tools tools;
  private final ResumableSubstream.Environment environment;
  private final FairMemoryBudget budget;
  private final Consumer<List<Connection>> onTick;
  private final Map<String, Consumer<Substream>> handlers = new ConcurrentHashMap<>();

  // The following fields, and those of each owner, are guarded by this object.
  private final Map<PeerId, Owner> owners = new HashMap<>();
  private boolean ticking;
  private boolean draining;
  private boolean stopped;

  private static final class Owner {
    final Map<Long, ResumableSubstream> substreams = new HashMap<>();
    long reservedBytes;
  }

  /**
   * Creates an empty table. The caller must pass inbound carriers to {@link #accept}, and report
   * changes to {@link #onConnectionsChanged}.
   *
   * @param onTick receives the connections that substreams last used, every 250 ms while there are
   *     any
   */
  public ResumableStreams(
      ResumeSettings settings,
      CarrierNetwork network,
      Tools tools,
      Counters counters,
      Consumer<List<Connection>> onTick) {
    this(
        settings,
        network,
        (owner, direction, client) -> new ConnectionSelector(network, owner, direction, client),
        tools,
        counters,
        onTick);
  }

  /**
   * Creates a table whose substreams each carry a connection. A connection reads all that arrives
   * at once, and is limited by the swarm. Its substream therefore reserves only what it has sent
   * beyond the initial buffer, and only until that is acknowledged. All its signals are delivered
   * on one event loop.
   */
  public static ResumableStreams forConnections(
      ResumeSettings settings, CarrierSelector.Factory selectors, Tools tools, Counters counters) {
    return new ResumableStreams(settings, null, selectors, tools, counters, connections -> {});
  }

  private ResumableStreams(
      ResumeSettings settings,
      @Nullable CarrierNetwork network,
      CarrierSelector.Factory selectors,
      Tools tools,
      Counters counters,
      Consumer<List<Connection>> onTick) {
    boolean carriesConnections = network == null;
    this.network = network;
    this.baseBytes = carriesConnections ? 0 : ResumeSession.BASE_BYTES;
    this.tools = tools;
    this.environment =
        new ResumableSubstream.Environment(
            selectors, carriesConnections, settings.timeoutMs(), tools.clock()::nowMs, counters);
    this.budget = new FairMemoryBudget(settings.maxBufferedBytes());
    this.onTick = onTick;
  }

  /**
   * Opens a substream, and first connects if necessary. It completes when the owner has accepted
   * it.
   */
  public CompletionStage<Substream> open(PeerId owner, String protocol) {
    int size = Bytes.utf8(protocol).size();
    if (size == 0 || size > ResumeFrame.MAX_PROTOCOL_BYTES) {
      throw new IllegalArgumentException(
          "a protocol ID must have 1 to "
              + ResumeFrame.MAX_PROTOCOL_BYTES
              + " bytes, but has "
              + size);
    }
    CarrierNetwork network = Objects.requireNonNull(this.network);
    CompletionStage<?> connected =
        network.connections(owner).stream().allMatch(Connection::limited)
            ? network.connect(owner, Direction.OUTBOUND)
            : CompletableFuture.completedStage(owner);
    return connected
        .thenCompose(
            done ->
                ConnectionSelector.best(network.connections(owner))
                    .map(network::open)
                    .orElseGet(
                        () ->
                            CompletableFuture.failedStage(new SwarmException.NotConnected(owner))))
        .thenCompose(carrier -> open(owner, protocol, carrier));
  }

  /** Opens a substream on a carrier that the caller has opened. */
  public synchronized CompletionStage<Substream> open(
      PeerId owner, String protocol, Substream carrier) {
    ResumableSubstream substream =
        add(
            owner,
            new ResumeFrame.Open(tools.random().nextLong(), protocol),
            Direction.OUTBOUND,
            carrier);
    if (substream != null) {
      return substream.open(carrier);
    }
    carrier.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    return CompletableFuture.failedStage(
        draining
            ? new SwarmException.Interrupted("opening a resumable substream")
            : new SubstreamResetException(
                ErrorCode.RESOURCE_LIMIT_EXCEEDED,
                "resumable substreams have used up kaiku.resume.max-buffered-bytes"));
  }

  /**
   * Registers the handler for inbound substreams of protocols. Open substreams outlive the
   * registration.
   *
   * @param handler runs on an event loop, and must neither block nor throw
   * @throws ProtocolInUseException if one of the protocols has a handler
   */
  public synchronized Registration handle(List<String> protocols, Consumer<Substream> handler) {
    for (String protocol : protocols) {
      if (handlers.containsKey(protocol)) {
        throw new ProtocolInUseException(
            protocol + " already has a handler for resumable substreams");
      }
    }
    protocols.forEach(protocol -> handlers.put(protocol, handler));
    return () -> protocols.forEach(protocol -> handlers.remove(protocol, handler));
  }

  /** Takes an inbound carrier of an authenticated owner, on the carrier's event loop. */
  public void accept(PeerId owner, Substream carrier) {
    CarrierHandshake.start(
        carrier,
        tools.alarms(),
        (stream, first) -> {
          ErrorCode refusal = route(owner, stream, first);
          if (refusal != null) {
            environment.counters().count("refused." + MetricNames.errorCodeTag(refusal));
          }
          return refusal;
        });
  }

  /**
   * Reports that a connection to an owner has opened or closed, or that dialing it may now succeed.
   */
  public void onConnectionsChanged(PeerId owner) {
    substreamsOf(owner).forEach(ResumableSubstream::onConnectionsChanged);
  }

  /** Fails the substreams of an owner that will not return. */
  public void abandon(PeerId owner, End reason) {
    substreamsOf(owner).forEach(substream -> substream.abandon(reason));
  }

  /** Resets the substreams of an owner, which is notified of the code. */
  public void reset(PeerId owner, ErrorCode code, String detail) {
    substreamsOf(owner).forEach(substream -> substream.reset(code, detail));
  }

  /** Returns the last confirmed carrier of a substream of this class, or else its first one. */
  public static Substream carrierOf(Substream resumable) {
    return ((ResumableSubstream) resumable).lastCarrier();
  }

  /** Returns the owners that have substreams. */
  public synchronized List<PeerId> owners() {
    return List.copyOf(owners.keySet());
  }

  /**
   * Refuses new substreams, gives those that remote peers have opened some time to end, and then
   * resets all with {@code SHUTDOWN}.
   */
  public CompletableFuture<Void> drain(long timeoutMs) {
    synchronized (this) {
      draining = true;
    }
    List<ResumableSubstream> open = all();
    return CompletableFuture.allOf(
            open.stream()
                .filter(each -> each.direction() == Direction.INBOUND)
                .map(each -> each.closed().toCompletableFuture())
                .toArray(CompletableFuture[]::new))
        .completeOnTimeout(null, timeoutMs, TimeUnit.MILLISECONDS)
        .thenRun(() -> open.forEach(each -> each.reset(ErrorCode.SHUTDOWN)));
  }

  /** Fails all substreams, and refuses new ones. */
  public void stop() {
    synchronized (this) {
      draining = true;
      stopped = true;
    }
    owners()
        .forEach(
            owner ->
                abandon(owner, new End(End.By.US, ErrorCode.SHUTDOWN, "the peer is stopping")));
  }

  /** Returns the memory that is reserved for substreams, including those that have just ended. */
  public long reservedBytes() {
    return budget.used();
  }

  private @Nullable ErrorCode route(PeerId owner, CarrierStream carrier, ResumeFrame first) {
    if (first instanceof ResumeFrame.Resume resume) {
      ResumableSubstream substream = find(owner, resume.id());
      if (substream == null) {
        return ResumeSession.UNKNOWN;
      }
      substream.adopt(carrier, resume);
      return null;
    }
    if (!(first instanceof ResumeFrame.Open open)) {
      return ErrorCode.PROTOCOL_VIOLATION;
    }
    Consumer<Substream> handler = handlers.get(open.protocol());
    if (handler == null) {
      return ErrorCode.PROTOCOL_NEGOTIATION_FAILED;
    }
    ResumableSubstream substream;
    synchronized (this) {
      if (find(owner, open.id()) != null) {
        return ErrorCode.PROTOCOL_VIOLATION;
      }
      substream = add(owner, open, Direction.INBOUND, carrier.substream());
      if (substream == null) {
        return draining ? ErrorCode.SHUTDOWN : ErrorCode.RESOURCE_LIMIT_EXCEEDED;
      }
      // A substream must have its first carrier before another thread can find it.
      substream.adopt(carrier, open);
    }
    handler.accept(substream);
    return null;
  }

  private synchronized @Nullable ResumableSubstream find(PeerId owner, long id) {
    Owner known = owners.get(owner);
    return known == null ? null : known.substreams.get(id);
  }

  private synchronized List<ResumableSubstream> all() {
    return owners.values().stream().flatMap(owner -> owner.substreams.values().stream()).toList();
  }

  private synchronized List<ResumableSubstream> substreamsOf(PeerId owner) {
    Owner known = owners.get(owner);
    return known == null ? List.of() : List.copyOf(known.substreams.values());
  }

  /** Creates a substream, or returns null if there is no memory for it or the table has stopped. */
  private @Nullable ResumableSubstream add(
      PeerId peer, ResumeFrame.Open open, Direction direction, Substream first) {
    Owner owner = Objects.requireNonNullElseGet(owners.get(peer), Owner::new);
    if (draining || (baseBytes > 0 && !budget.reserve(baseBytes, owner.reservedBytes))) {
      return null;
    }
    owner.reservedBytes += baseBytes;
    var substream =
        new ResumableSubstream(
            environment, peer, open, direction, first, new Reservation(peer, owner, open.id()));
    owner.substreams.put(open.id(), substream);
    owners.put(peer, owner);
    if (!ticking) {
      ticking = true;
      var unused = tools.alarms().in(TICK_MS, this::tick);
    }
    return substream;
  }

  private void tick() {
    List<ResumableSubstream> all;
    synchronized (this) {
      all = all();
      ticking = !all.isEmpty() && !stopped;
      if (!ticking) {
        return;
      }
    }
    all.forEach(ResumableSubstream::tick);
    onTick.accept(all.stream().map(Substream::connection).distinct().toList());
    var unused = tools.alarms().in(TICK_MS, this::tick);
  }

  /** The memory of one substream. */
  private final class Reservation implements ResumableSubstream.Account {
    private final PeerId peer;
    private final Owner owner;
    private final long id;
    private long grownBytes;

    Reservation(PeerId peer, Owner owner, long id) {
      this.peer = peer;
      this.owner = owner;
      this.id = id;
    }

    @Override
    public boolean reserve(int bytes) {
      synchronized (ResumableStreams.this) {
        if (!budget.reserveGrowth(bytes, owner.reservedBytes)) {
          return false;
        }
        owner.reservedBytes += bytes;
        grownBytes += bytes;
        return true;
      }
    }

    @Override
    public void release(int bytes) {
      grownBytes -= bytes;
      free(bytes);
    }

    @Override
    public void onEnded() {
      free(grownBytes);
    }

    @Override
    public void onReleased() {
      synchronized (ResumableStreams.this) {
        free(baseBytes);
        owner.substreams.remove(id);
        if (owner.substreams.isEmpty()) {
          owners.remove(peer);
        }
      }
    }

    private void free(long bytes) {
      synchronized (ResumableStreams.this) {
        owner.reservedBytes -= bytes;
        budget.release(bytes);
      }
    }
  }
}
