package io.kaiku.node.metrics;

import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Observer;
import io.kaiku.kernel.machine.Out;
import java.util.HashMap;
import java.util.Map;

/**
 * Counts every In and Out of a machine by what it is and by what it carries, such as {@code
 * in.received.Rpc} and {@code out.emit.Delivered}.
 *
 * @param <C> the machine's commands
 * @param <M> the machine's messages
 * @param <T> the machine's timers
 * @param <E> the machine's events
 */
public final class MachineMetrics<C, M, T, E> implements Observer<C, M, T, E> {

  private final Counters counters;

  /** Nothing is concatenated twice. */
  private final Map<Name, String> names = new HashMap<>();

  private record Name(String kind, Class<?> type) {}

  /** Creates a fold into these counters. */
  public MachineMetrics(Counters counters) {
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
          case In.Asked<C, M, T>(var from, long exchange, M question) -> name("in.asked", question);
          case In.Answered<C, M, T>(long exchange, M answer) -> name("in.answered", answer);
          case In.Failed<C, M, T> failed -> "in.failed";
        });
    for (Out<M, T, E> effect : effects) {
      counters.count(
          switch (effect) {
            case Out.Send<M, T, E>(var to, M message) -> name("out.send", message);
            case Out.After<M, T, E>(long delayMs, T timer) -> name("out.after", timer);
            case Out.Emit<M, T, E>(E event) -> name("out.emit", event);
            case Out.Dial<M, T, E> dial -> "out.dial";
            case Out.Ask<M, T, E>(var to, long exchange, M question) -> name("out.ask", question);
            case Out.Reply<M, T, E>(long exchange, M answer) -> name("out.reply", answer);
            case Out.Drop<M, T, E>(var peer, var reason) ->
                "out.drop." + MetricNames.errorCodeTag(reason.code());
          });
    }
  }

  private String name(String kind, Object what) {
    return names.computeIfAbsent(
        new Name(kind, what.getClass()), name -> name.kind() + "." + name.type().getSimpleName());
  }
}
