package io.kaiku.identify.actor;

import io.kaiku.identify.core.Ping;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.carrier.PeerQuota;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.StateMachineAdapter;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import org.apache.pekko.actor.typed.Behavior;

/**
 * Runs the {@link Ping} client and the ping server in a peer, as the actor {@code identify/ping}.
 * One instance serves one peer.
 */
public final class PingModule implements ProtocolModule<Ping.Command> {

  /** The outcome of one ping. */
  public sealed interface Result {
    /** The peer echoed the ping. */
    record Pong(Duration roundTrip) implements Result {}

    /** The ping failed. */
    record Failed(String reason) implements Result {}
  }

  private final PingSettings settings;
  private final PeerQuota quota;
  private final PingSessionRegistry calls = new PingSessionRegistry();

  /** Creates the module. */
  public PingModule(PingSettings settings) {
    this.settings = settings;
    this.quota = new PeerQuota(settings.inbound());
  }

  /**
   * Pings a peer, dialing it if necessary. A limited relay connection is used only while there is
   * no other. Calls for the same peer run in sequence. Thread-safe.
   *
   * @param peer the local peer that was started with this module
   * @param interval the time from the end of one ping to the start of the next
   * @param listener receives each result on a virtual thread; the next ping waits for it to return
   * @return completes after the last result, even if pings failed. It fails if the listener throws,
   *     or if the local peer or its ping actor stops. Completing or cancelling it stops further
   *     pings
   */
  public CompletionStage<Void> ping(
      PeerHandle peer, PeerId remote, int count, Duration interval, Consumer<Result> listener) {
    if (count < 1 || interval.isNegative()) {
      throw new IllegalArgumentException(
          "pings need count >= 1 and interval >= 0, not " + count + " and " + interval);
    }
    return calls.add(peer, peer.protocol(this), remote, count, interval, listener);
  }

  @Override
  public String name() {
    return "ping";
  }

  @Override
  public String actorPath() {
    return "identify/ping";
  }

  @Override
  public List<String> protocols() {
    return List.of(Ping.PROTOCOL);
  }

  @Override
  public Behavior<Ping.Command> behavior(ProtocolContext context) {
    return Incarnation.behavior(Ping.Command.class, context, ActorAdapter::new);
  }

  private final class ActorAdapter
      extends StateMachineAdapter<Ping.Command, Ping.Rpc, Void, Ping.Event> {
    ActorAdapter(Incarnation<Ping.Command, Ping.Rpc> incarnation) {
      super(incarnation);
      onStop(
          context
              .swarm()
              .handle(
                  List.of(Ping.PROTOCOL),
                  stream ->
                      PingEcho.serve(stream, quota, context.tools(), settings.idleTimeoutMs())));
      onStop(calls::failAll);
      onStart(() -> calls.pending().forEach(this::asked)); // sent while no actor was running
    }

    @Override
    public Ping machine() {
      return new Ping(context.tools().random());
    }

    @Override
    public Carrier<Ping.Rpc> carrier() {
      return new PingStreams(host(), settings.timeoutMs());
    }

    @Override
    public void asked(Ping.Command command) {
      if (!(command instanceof Ping.Command.Start start) || calls.markStarted(start.session())) {
        command(command);
      }
    }

    @Override
    public void emitted(Ping.Event event) {
      switch (event) {
        case Ping.Event.Succeeded(long session, long nanos) ->
            report(session, "ping.succeeded", new Result.Pong(Duration.ofNanos(nanos)));
        case Ping.Event.Failed(long session, String reason) ->
            report(session, "ping.failed", new Result.Failed(reason));
        case Ping.Event.Finished(long session) -> calls.finish(session);
      }
    }

    private void report(long session, String counter, Result result) {
      context.tools().counters().count(counter);
      calls.deliver(session, result, () -> submit(new Ping.Command.Continue(session)));
    }
  }
}
