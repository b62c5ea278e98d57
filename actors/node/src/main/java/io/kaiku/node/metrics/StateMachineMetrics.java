package io.kaiku.node.metrics;

import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Observer;
import io.kaiku.kernel.machine.Out;
import java.util.HashMap;
import java.util.Map;

/**
 * An observer that counts the inputs and effects of a state machine by their kind and payload type,
 * such as {@code in.received.Rpc} and {@code out.emit.Delivered}.
 *
 * @param <C> the state machine's command type
 * @param <M> the state machine's message type
 * @param <T> the state machine's timer type
 * @param <E> the state machine's event type
 */
public final class StateMachineMetrics<C, M, T, E> implements Observer<C, M, T, E> {

  private final Counters counters;

  /** Caches the counter names, to avoid a string concatenation for each event. */
  private final Map<Name, String> names = new HashMap<>();

  private record Name(String kind, Class<?> type) {}

  /** Creates an observer that adds to the given counters. */
  public StateMachineMetrics(Counters counters) {
    this.counters = counters;
  }

  @Override
  public void saw(In<C, M, T> input, Iterable<Out<M, T, E>> effects, long nowMs) {
    counters.count(
        switch (input) {
          case In.Do<C, M, T>(C command) -> name("in.do", command);
          case In.Received<C, M, T>(var from, M message) -> name("in.received", message);
          case In.Fired<C, M, T>(T timer) -> name("in.fired", timer);
          case In.PeerUp<C, M, T> up -> "in.peer_up";
          case In.PeerDown<C, M, T> down -> "in.peer_down";
          case In.Unreachable<C, M, T> unreachable -> "in.unreachable";
          case In.Asked<C, M, T>(var from, long requestId, M request) -> name("in.asked", request);
          case In.Answered<C, M, T>(long requestId, M response) -> name("in.answered", response);
          case In.Failed<C, M, T> failed -> "in.failed";
        });
    for (Out<M, T, E> effect : effects) {
      counters.count(
          switch (effect) {
            case Out.Send<M, T, E>(var to, M message) -> name("out.send", message);
            case Out.After<M, T, E>(long delayMs, T timer) -> name("out.after", timer);
            case Out.Emit<M, T, E>(E event) -> name("out.emit", event);
            case Out.Dial<M, T, E> dial -> "out.dial";
            case Out.Ask<M, T, E>(var to, long requestId, M request) -> name("out.ask", request);
            case Out.Reply<M, T, E>(long requestId, M response) -> name("out.reply", response);
            case Out.Drop<M, T, E>(var peer, var reason) ->
                "out.drop." + MetricNames.errorCodeTag(reason.code());
          });
    }
  }

  private String name(String kind, Object payload) {
    return names.computeIfAbsent(
        new Name(kind, payload.getClass()),
        name -> name.kind() + "." + name.type().getSimpleName());
  }
}
