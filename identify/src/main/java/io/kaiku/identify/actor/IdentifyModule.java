package io.kaiku.identify.actor;

import io.kaiku.identify.core.Identify;
import io.kaiku.identify.core.IdentifyEvent;
import io.kaiku.identify.core.IdentifyEvent.Identified;
import io.kaiku.identify.core.IdentifyMessage;
import io.kaiku.identify.core.IdentifyReader;
import io.kaiku.identify.core.IdentifyRpc;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.record.SignedRecord;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.carrier.FramedStream;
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
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Identify and identify/push for a peer: learns who every connected peer is and what it speaks, and
 * tells the same of ourselves. What it learns goes to the peerstore and the swarm.
 */
public final class IdentifyModule
    extends MachineModule<Identify.Command, IdentifyRpc, Identify.Timer, IdentifyEvent> {
  /** The peer did not say who it is. */
  public static final class UnansweredException extends Exception {
    UnansweredException(PeerId peer, String reason) {
      super(peer + " did not say who it is: " + reason, null, false, false);
    }
  }

  private final IdentifySettings settings;

  /** Those who wait for what one of our peers hears of another. */
  private final Set<Waiter> waiting = ConcurrentHashMap.newKeySet();

  private volatile BiConsumer<Connection, Multiaddr> observations = (way, address) -> {};

  private record Waiter(PeerId self, PeerId remote, CompletableFuture<Identified> answer) {}

  /** A module with these settings. */
  public IdentifyModule(IdentifySettings settings) {
    super("identify", Identify.Command.class, List.of(Identify.ID, Identify.PUSH));
    this.settings = settings;
  }

  /** What our implementation is called. */
  public String agentVersion() {
    return settings.agentVersion();
  }

  /**
   * Asks a connected peer who it is.
   *
   * @param peer started with this module
   * @return what it says; fails with {@link UnansweredException}
   */
  public CompletionStage<Identified> identify(PeerHandle peer, PeerId remote) {
    CompletableFuture<Identified> answer = new CompletableFuture<>();
    Waiter waiter = new Waiter(peer.id(), remote, answer);
    long mostMs = 2 * settings.requests().deadlineMs(); // to open the substream, and to answer
    String late = "nothing came within " + mostMs + " ms";
    Registration alarm =
        peer.tools()
            .alarms()
            .in(mostMs, () -> answer.completeExceptionally(new UnansweredException(remote, late)));
    waiting.add(waiter);
    var actor = peer.protocol(this);
    actor.tell(new Identify.Command.Ask(remote));
    if (actor.isClosed()) {
      answer.completeExceptionally(new UnansweredException(remote, "our peer has stopped"));
    }
    return answer.whenComplete(
        (identified, cause) -> {
          waiting.remove(waiter);
          alarm.close();
        });
  }

  /** Says who hears as which address a remote peer sees us over a connection: a claim, no more. */
  public void onObservedAddress(BiConsumer<Connection, Multiaddr> listener) {
    observations = listener;
  }

  /** Asks over one connection as which address the other side sees us there, and nothing else. */
  public CompletionStage<Multiaddr> requestObservedAddress(Connection way, Alarms alarms) {
    return way.openKnown(Identify.ID)
        .thenCompose(
            substream -> {
              FramedStream opening = new FramedStream(substream, IdentifyReader.MAX_MESSAGE_BYTES);
              var unused = opening.deadline(alarms, settings.requests().deadlineMs());
              opening.outbound().onComplete();
              return opening
                  .read(IdentifyModule::observedIn)
                  .whenComplete((observed, cause) -> opening.reset(ErrorCode.NO_ERROR));
            });
  }

  private static Multiaddr observedIn(Bytes message) throws MalformedException {
    IdentifyReader reader = new IdentifyReader();
    reader.add(message);
    return Objects.requireNonNullElse(reader.result().observedAddress(), Multiaddr.EMPTY)
        .withoutPeerId();
  }

  @Override
  protected Identify machine(ProtocolContext context) {
    return new Identify(own(context.self()));
  }

  @Override
  protected Carrier<IdentifyRpc> carrier() {
    return new Requests<>(settings.requests(), List.of(IdentifyProtocol.values()));
  }

  /** Who does not speak identify says so when it is asked. */
  @Override
  protected boolean isForAll() {
    return true;
  }

  @Override
  protected Identify.Command whenConnectedAgain(PeerId peer) {
    return new Identify.Command.Ask(peer);
  }

  @Override
  protected Identify.Command whenSelfChanges(ProtocolContext context) {
    return new Identify.Command.Own(own(context.self()));
  }

  private IdentifyMessage own(LocalPeer self) {
    return new IdentifyMessage(
        self.identity().publicKey().encoded(),
        self.advertisedAddresses(),
        self.protocols(),
        null,
        settings.protocolVersion(),
        settings.agentVersion(),
        self.signedRecord());
  }

  @Override
  protected void happened(IdentifyEvent event, Life<Identify.Command, IdentifyRpc> life) {
    ProtocolContext context = life.context();
    PeerId peer = event.peer();
    switch (event) {
      case Identified who -> {
        learn(who, context);
        answer(context, peer, waiter -> waiter.complete(who));
      }
      case IdentifyEvent.Unanswered(var silent, var reason) -> {
        context.tools().counters().count("identify.unanswered");
        context.tools().log().note("identify.unanswered", peer, () -> reason);
        var unanswered = new UnansweredException(peer, reason);
        answer(context, peer, waiter -> waiter.completeExceptionally(unanswered));
      }
      case IdentifyEvent.ObservedAs(var observer, long connection, Multiaddr address) ->
          context.swarm().peer(peer).stream()
              .flatMap(state -> state.connections().stream())
              .filter(way -> way.id() == connection && !way.relayed()) // a relay's says nothing
              .forEach(way -> observations.accept(way, address));
      case IdentifyEvent.Ignored(var liar, var cause) -> {
        String name = "identify.ignored." + cause.name().toLowerCase(Locale.ROOT);
        context.tools().counters().count(name);
        context.tools().log().note(name, peer, () -> "identify ignored a part of what it said");
      }
      case IdentifyEvent.Trimmed(var receiver, int leftOut) ->
          context.tools().counters().count("identify.trimmed", leftOut);
    }
  }

  private void answer(
      ProtocolContext context, PeerId remote, Consumer<CompletableFuture<Identified>> how) {
    for (Waiter waiter : waiting) {
      if (waiter.self().equals(context.localPeer()) && waiter.remote().equals(remote)) {
        how.accept(waiter.answer());
      }
    }
  }

  /** Protocols come last: who hears of them looks up where the peer is. */
  private static void learn(Identified who, ProtocolContext context) {
    PeerId peer = who.peer();
    SignedRecord record = who.record();
    context
        .peerstore()
        .update(
            (peerstore, nowMs) -> {
              peerstore.protocols(peer, who.message().protocols(), nowMs);
              peerstore.versions(
                  peer,
                  Objects.requireNonNullElse(who.message().agentVersion(), ""),
                  Objects.requireNonNullElse(who.message().protocolVersion(), ""),
                  nowMs);
              peerstore.add(peer, who.addresses(), Provenance.IDENTIFY, nowMs);
              if (record != null) {
                peerstore.accept(record, new RecordSource.Volunteered(peer), nowMs);
              }
            });
    Bytes envelope = who.message().signedPeerRecord();
    if (record != null && envelope != null) {
      context.swarm().recordKnown(peer, envelope);
    }
    context.swarm().protocolsKnown(peer, who.message().protocols());
  }
}
