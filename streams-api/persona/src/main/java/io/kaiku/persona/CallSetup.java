package io.kaiku.persona;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Role;
import io.kaiku.nat.dcutr.core.HolePuncher.LocalCandidates;
import io.kaiku.nat.dcutr.core.HolePuncher.SignalledOutcome;
import io.kaiku.persona.core.ChannelRoute;
import io.kaiku.persona.core.Disclosure;
import io.kaiku.persona.core.SignalCommand;
import io.kaiku.persona.core.SignalEvent;
import io.kaiku.persona.core.Signalling;
import io.kaiku.persona.core.SignedCard;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.PeerChange;
import io.kaiku.streams.Registration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Performs what {@link Signalling} requests for one call: it starts peers, punches and dials. These
 * steps block, so each call has a virtual thread. All timeouts are those of the state machine.
 */
final class CallSetup implements AutoCloseable {
  /** The call has failed for a reason that the state machine has reported. */
  static final class FailedException extends Exception {
    private static final long serialVersionUID = 1;

    final SignalEvent.Failure failure;

    private FailedException(SignalEvent.Failure failure, String message) {
      super(message, null, false, false);
      this.failure = failure;
    }
  }

  private final Bytes id;
  private final ChannelRoute route;
  private final Consumer<SignalCommand> machine;
  private final Endpoints endpoints;
  private final CallTable table;

  /** The events of the call, of which there are at most five. */
  private final BlockingQueue<SignalEvent.Progress> events = new LinkedBlockingQueue<>();

  private final List<Registration> resources = new ArrayList<>();
  private boolean isEstablished;
  private boolean hasPunched;

  private volatile String dialFailure = "";

  CallSetup(
      Bytes id,
      ChannelRoute route,
      Consumer<SignalCommand> machine,
      Endpoints endpoints,
      CallTable table) {
    this.id = id;
    this.route = route;
    this.machine = machine;
    this.endpoints = endpoints;
    this.table = table;
  }

  /** Queues an event. Thread-safe. */
  void onEvent(SignalEvent.Progress event) {
    events.add(event);
  }

  /** Runs the caller's side. */
  void call(CallTable.Handle call, SignedCard callee, Disclose disclose) throws FailedException {
    requireOpen(call);
    machine.accept(new SignalCommand.Request(id, route, callee, call.service()));
    var answer = (SignalEvent.Disclosed) next();
    requireOpen(call);
    Endpoint local = acquire(disclose, false);
    resources.add(table.link(local, answer.remote().peer(), call));
    SignalledOutcome punch = local.punch(Role.INITIATOR, local.candidates(), answer, route);
    hasPunched = punch.isPromising();
    machine.accept(
        new SignalCommand.Confirm(
            id, local.self().identity(), local.disclosure(punch.response()), punch.isPromising()));
    connect(local, answer.remote());
  }

  /** Returns whether the caller has begun a hole punch that was likely to succeed. */
  boolean hasPunched() {
    return hasPunched;
  }

  /** Runs the callee's side, after its policy has accepted the call. */
  void answer(CallTable.Handle call, Disclose disclose, boolean isFromStranger)
      throws FailedException {
    Endpoint local = acquire(disclose, isFromStranger);
    LocalCandidates candidates = local.candidates();
    machine.accept(
        new SignalCommand.Answer(
            id, local.self().identity(), local.disclosure(candidates.request())));
    var confirm = (SignalEvent.Disclosed) next();
    resources.add(table.link(local, confirm.remote().peer(), call));
    machine.accept(
        new SignalCommand.Sync(
            id, local.punch(Role.RESPONDER, candidates, confirm, route).isPromising()));
    connect(local, confirm.remote());
  }

  /** A call that is closed while it reconnects must not disclose the new address. */
  private static void requireOpen(CallTable.Handle call) {
    if (call.isClosed()) {
      throw new KaikuException.Stopped("the call");
    }
  }

  private Endpoint acquire(Disclose disclose, boolean isForStranger) {
    Endpoint local = endpoints.acquire(disclose, isForStranger);
    resources.add(local::release);
    return local;
  }

  private void connect(Endpoint local, Disclosure remote) throws FailedException {
    PeerId peer = remote.peer();
    resources.add(
        local
            .peer()
            .onPeers(
                change -> {
                  if (change instanceof PeerChange.Connected && change.peer().equals(peer)) {
                    machine.accept(new SignalCommand.Connected(id));
                  }
                }));
    for (SignalEvent.Progress event = next();
        !(event instanceof SignalEvent.Established);
        event = next()) {
      if (event instanceof SignalEvent.Synced) {
        local.sync(peer);
      } else if (event instanceof SignalEvent.Dial) {
        var unused = local.dial(remote).whenComplete((connection, failure) -> noteDial(failure));
      }
    }
    isEstablished = true;
  }

  private void noteDial(@Nullable Throwable failure) {
    if (failure != null) {
      dialFailure = " (" + Causes.describe(failure) + ")";
    }
  }

  private SignalEvent.Progress next() throws FailedException {
    try {
      SignalEvent.Progress event = events.take();
      if (event instanceof SignalEvent.Failed failed) {
        throw failure(failed.failure());
      }
      return event;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw failure(SignalEvent.Failure.INTERRUPTED);
    }
  }

  private FailedException failure(SignalEvent.Failure failure) {
    return new FailedException(
        failure,
        switch (failure) {
          case UNANSWERED ->
              "it has not answered on "
                  + route.channel()
                  + " within "
                  + route.answerTimeoutMs()
                  + " ms, so it is absent or has refused the call";
          case ABANDONED -> "it has answered, but has not completed the call";
          case NOT_CONNECTED ->
              "it has answered, but no hole punch, address or relay has led to a connection"
                  + dialFailure;
          case UNUSABLE_KEY -> "it has sent an unusable X25519 key";
          case TOO_MANY_CALLS ->
              "this persona is already setting up " + Signalling.MAX_PENDING_CALLS + " calls";
          case INTERRUPTED -> "this persona has stopped, or its actor was restarted";
        });
  }

  /** Releases what only the set-up needs, and ends the call unless it has been established. */
  @Override
  public void close() {
    if (!isEstablished) {
      machine.accept(new SignalCommand.End(id));
    }
    resources.forEach(Registration::close);
  }
}
