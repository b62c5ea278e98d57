package io.kaiku.identify.actor;

import io.kaiku.identify.core.Identify;
import io.kaiku.identify.core.IdentifyEvent;
import io.kaiku.identify.core.IdentifyEvent.Identified;
import io.kaiku.identify.core.IdentifyMessage;
import io.kaiku.identify.core.IdentifyRpc;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.record.SignedRecord;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.protocol.Alarms;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.swarm.LocalPeer;
import io.kaiku.swarm.peers.Provenance;
import io.kaiku.swarm.peers.RecordSource;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Runs the {@link Identify} state machine in a peer, as the actor {@code identify/identify}, and
 * passes what it learns to the peerstore and the swarm. One instance serves one peer. The public
 * methods are thread-safe.
 */
public final class IdentifyModule
    extends MachineModule<Identify.Command, IdentifyRpc, Identify.Timer, IdentifyEvent> {

  /** A remote peer could not be identified. */
  public static final class FailedException extends Exception {
    FailedException(PeerId peer, String reason) {
      super("failed to identify " + peer + ": " + reason, null, false, false);
    }
  }

  /**
   * A call of {@link #identify}.
   *
   * @param queried whether the actor has received its query. Until then, a failure may be that of
   *     an earlier connection.
   */
  private record Waiter(
      Identify.Command.Query query, CompletableFuture<Identified> result, AtomicBoolean queried) {}

  private final IdentifySettings settings;
  private final Set<Waiter> waiters = ConcurrentHashMap.newKeySet();
  private volatile BiConsumer<Connection, Multiaddr> observedListener = (connection, address) -> {};

  /** Creates the module. */
  public IdentifyModule(IdentifySettings settings) {
    super("identify", Identify.Command.class, List.of(Identify.ID, Identify.PUSH));
    this.settings = settings;
  }

  /** Returns the configured agent version. */
  public String agentVersion() {
    return settings.agentVersion();
  }

  /**
   * Queries a connected peer.
   *
   * @param peer the local peer that was started with this module
   * @return the remote peer's identity; fails with {@link FailedException}
   */
  public CompletionStage<Identified> identify(PeerHandle peer, PeerId remote) {
    var waiter =
        new Waiter(
            new Identify.Command.Query(remote), new CompletableFuture<>(), new AtomicBoolean());
    Consumer<String> fail =
        reason -> waiter.result.completeExceptionally(new FailedException(remote, reason));
    // One timeout for opening the stream, and one for the response.
    long timeoutMs = 2 * settings.requests().deadlineMs();
    Registration timer =
        peer.tools()
            .alarms()
            .in(timeoutMs, () -> fail.accept("no response within " + timeoutMs + " ms"));
    waiters.add(waiter);
    var actor = peer.protocol(this);
    actor.tell(waiter.query);
    if (actor.isClosed()) {
      fail.accept("the local peer has stopped");
    }
    return waiter.result.whenComplete(
        (identified, cause) -> {
          waiters.remove(waiter);
          timer.close();
        });
  }

  /**
   * Sets the listener for the unverified local address that a peer reports on a direct connection.
   */
  public void onObservedAddress(BiConsumer<Connection, Multiaddr> listener) {
    observedListener = listener;
  }

  /** Queries one specific connection, and returns only the observed address of the response. */
  public CompletionStage<Multiaddr> requestObservedAddress(Connection connection, Alarms alarms) {
    return IdentifyProtocol.requestObservedAddress(
        connection, alarms, settings.requests().deadlineMs());
  }

  @Override
  public String actorPath() {
    return "identify/identify";
  }

  @Override
  @SuppressWarnings("ReferenceEquality") // Each waiter has its own instance of an equal query.
  protected Machine<Identify.Command, IdentifyRpc, Identify.Timer, IdentifyEvent> machine(
      ProtocolContext context) {
    var identify = new Identify(localMessage(context.self()));
    return (in, nowMs, out) -> {
      if (in instanceof In.Do(Identify.Command.Query query)) {
        waiters.stream()
            .filter(waiter -> waiter.query == query)
            .forEach(waiter -> waiter.queried.set(true));
      }
      identify.handle(in, nowMs, out);
    };
  }

  @Override
  protected Carrier<IdentifyRpc> carrier() {
    return new Requests<>(settings.requests(), List.of(IdentifyProtocol.values()));
  }

  /**
   * Returns true, so that the state machine receives {@code PeerUp} for every connected peer: a
   * peer's protocols are unknown until it has been identified.
   */
  @Override
  protected boolean isForAll() {
    return true;
  }

  @Override
  protected Identify.Command whenConnectedAgain(PeerId peer) {
    return new Identify.Command.Query(peer);
  }

  @Override
  protected Identify.Command whenSelfChanges(ProtocolContext context) {
    return new Identify.Command.SetSelf(localMessage(context.self()));
  }

  private IdentifyMessage localMessage(LocalPeer self) {
    return new IdentifyMessage(
        self.identity().publicKey().encoded(),
        settings.sharesAddresses() ? self.advertisedAddresses() : List.of(),
        self.protocols(),
        null,
        settings.protocolVersion(),
        settings.agentVersion(),
        settings.sharesAddresses() ? self.signedRecord() : null);
  }

  @Override
  protected void happened(IdentifyEvent event, Life<Identify.Command, IdentifyRpc> incarnation) {
    ProtocolContext context = incarnation.context();
    PeerId peer = event.peer();
    switch (event) {
      case Identified identified -> {
        store(identified, context);
        waitersFor(peer).forEach(waiter -> waiter.result.complete(identified));
      }
      case IdentifyEvent.Failed failed -> {
        context.tools().counters().count("identify.unanswered");
        context.tools().log().note("identify.unanswered", peer, failed::reason);
        var cause = new FailedException(peer, failed.reason());
        waitersFor(peer)
            .filter(waiter -> waiter.queried.get())
            .forEach(waiter -> waiter.result.completeExceptionally(cause));
      }
      case IdentifyEvent.AddressObserved observed ->
          context.swarm().peer(peer).stream()
              .flatMap(state -> state.connections().stream())
              .filter(
                  connection -> connection.id() == observed.connection() && !connection.relayed())
              .forEach(connection -> observedListener.accept(connection, observed.address()));
      case IdentifyEvent.Ignored ignored -> {
        String name = "identify.ignored." + ignored.cause().name().toLowerCase(Locale.ROOT);
        context.tools().counters().count(name);
        context
            .tools()
            .log()
            .note(
                name, peer, () -> "ignored all or part of an identify message: " + ignored.cause());
      }
      case IdentifyEvent.Truncated truncated ->
          context.tools().counters().count("identify.trimmed", truncated.omitted());
    }
  }

  private Stream<Waiter> waitersFor(PeerId remote) {
    return waiters.stream().filter(waiter -> waiter.query.peer().equals(remote));
  }

  /** Publishes the protocols last, because modules that react to them read the peer's addresses. */
  private static void store(Identified identified, ProtocolContext context) {
    PeerId peer = identified.peer();
    IdentifyMessage message = identified.message();
    SignedRecord record = identified.record();
    context
        .peerstore()
        .update(
            (peerstore, nowMs) -> {
              peerstore.protocols(peer, message.protocols(), nowMs);
              peerstore.versions(
                  peer,
                  Objects.requireNonNullElse(message.agentVersion(), ""),
                  Objects.requireNonNullElse(message.protocolVersion(), ""),
                  nowMs);
              peerstore.add(peer, identified.addresses(), Provenance.IDENTIFY, nowMs);
              if (record != null) {
                peerstore.accept(record, new RecordSource.Volunteered(peer), nowMs);
              }
            });
    if (record != null && message.signedPeerRecord() != null) {
      context.swarm().recordKnown(peer, message.signedPeerRecord());
    }
    context.swarm().protocolsKnown(peer, message.protocols());
  }
}
