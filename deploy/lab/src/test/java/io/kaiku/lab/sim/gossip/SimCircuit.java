package io.kaiku.lab.sim.gossip;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.border.core.BorderRouter.View;
import io.kaiku.border.core.CircuitPath;
import io.kaiku.border.core.Hop;
import io.kaiku.simkit.PartitionEventQueue.Envelope;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A connection between services of two sites, which carries data only along a path that the {@link
 * BorderNetwork} has opened. It models a resumable substream: on a new path, it sends again what
 * has not arrived.
 */
final class SimCircuit {
  /** A real circuit ends after this time without a path. */
  private static final long MAX_OUTAGE_MS = 10_000;

  private static final long RETRY_MS = 250;

  private final BorderNetwork borders;
  private final int dialer;
  private final int listener;
  private final Consumer<Envelope<ScenarioEvent>> receiver;
  private final Deque<Envelope<ScenarioEvent>> toListener = new ArrayDeque<>();
  private final Deque<Envelope<ScenarioEvent>> toDialer = new ArrayDeque<>();
  private @Nullable CircuitPath path;

  /** The dialer's view in which no path is better than the current one. */
  private @Nullable View settled;

  private long hadPathMs;
  private int losses;

  SimCircuit(
      BorderNetwork borders, int dialer, int listener, Consumer<Envelope<ScenarioEvent>> receiver) {
    this.borders = borders;
    this.dialer = dialer;
    this.listener = listener;
    this.receiver = receiver;
    this.hadPathMs = borders.network.nowMs();
    choosePath();
  }

  /** Returns the sites of the current path, or none if there is no path. */
  List<String> sites() {
    return path == null ? List.of() : path.hops().stream().map(Hop::site).distinct().toList();
  }

  /** Returns how often a failed link or border node has lost data. */
  int losses() {
    return losses;
  }

  void send(Envelope<ScenarioEvent> data) {
    (data.to() == listener ? toListener : toDialer).add(data);
    transmit(data);
  }

  private void transmit(Envelope<ScenarioEvent> data) {
    if (path != null) {
      Deque<Envelope<ScenarioEvent>> pending = data.to() == listener ? toListener : toDialer;
      borders.forward(
          data.to() == listener ? path.hops() : path.hops().reversed(),
          () -> {
            if (!pending.isEmpty() && pending.element().number() == data.number()) {
              receiver.accept(pending.remove());
            }
          },
          () -> losses++);
    }
  }

  private void choosePath() {
    long nowMs = borders.network.nowMs();
    CircuitPath current = path == null || borders.isReset(path) ? null : path;
    hadPathMs = path == null ? hadPathMs : nowMs;
    path = current;
    assertThat(nowMs - hadPathMs).as("the time without a path").isLessThan(MAX_OUTAGE_MS);
    List<CircuitPath> better =
        current != null && borders.view(dialer).equals(settled)
            ? List.of()
            : borders.paths(dialer, listener).stream()
                .filter(
                    other -> current == null || CircuitPath.PREFERENCE.compare(other, current) < 0)
                .toList();
    settled = better.isEmpty() ? borders.view(dialer) : null;
    tryInOrder(better);
  }

  private void tryInOrder(List<CircuitPath> paths) {
    if (paths.isEmpty()) {
      borders.network.after(RETRY_MS, this::choosePath);
      return;
    }
    borders.request(
        paths.getFirst(),
        isOpen -> {
          if (isOpen) {
            path = paths.getFirst();
            toListener.forEach(this::transmit);
            toDialer.forEach(this::transmit);
          }
          tryInOrder(isOpen ? List.of() : paths.subList(1, paths.size()));
        });
  }
}
