package io.kaiku.services.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.services.core.ServiceDirectory.Command;
import io.kaiku.services.core.ServiceDirectory.Event;
import io.kaiku.services.core.ServiceDirectory.Timer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A device, the gateway at the other end of its line, and a provider beyond. */
class DeviceOffersTest {
  private static final long MINUTE_MS = 60_000;

  private final Node device = new Node("device");
  private final Node gateway = new Node("gateway");
  private final Node provider = new Node("provider");
  private final Deque<Runnable> steps = new ArrayDeque<>();
  private long nowMs;
  private int messagesOnLine;
  private boolean isLineFailing;

  private final class Node {
    final PeerId id;
    final ServiceDirectory directory;
    final Map<PeerId, Node> neighbours = new HashMap<>();
    final Map<PeerId, Set<String>> known = new HashMap<>();
    boolean isTicking;
    long token;

    Node(String name) {
      Identity identity = Identity.ed25519(Sha256.of(Bytes.utf8(name)));
      id = identity.peerId();
      directory = new ServiceDirectory(identity, "", peer -> false, new SplittableRandom(1));
    }

    void offer(String service) {
      handle(
          new In.Do<>(
              new ServiceDirectory.SetLocal(
                  ++token, List.of(), Map.of(service, 1), TopicFilter.EMPTY, TopicFilter.EMPTY)),
          null);
    }

    void handle(In<Command, DirectoryMessage, Timer> in, Node asker) {
      var out = new Outbox<DirectoryMessage, Timer, Event>();
      directory.handle(in, nowMs, out);
      out.drain(
          effect -> {
            if (effect instanceof Out.Ask(var to, long request, var message)) {
              Node other = neighbours.get(to);
              boolean isOnLine = this == device || other == device;
              messagesOnLine += isOnLine ? 1 : 0;
              steps.add(
                  isOnLine && isLineFailing
                      ? () ->
                          handle(
                              new In.Failed<>(request, new Reason(ErrorCode.NO_ERROR, "late")),
                              null)
                      : () -> other.handle(new In.Asked<>(id, request, message), this));
            } else if (effect instanceof Out.Reply(long request, var message)) {
              steps.add(() -> asker.handle(new In.Answered<>(request, message), null));
            } else if (effect instanceof Out.Emit(ServiceDirectory.Updated(var offer))) {
              known.put(offer.peer(), offer.services().keySet());
            } else if (effect instanceof Out.Emit(ServiceDirectory.Removed(var peer))) {
              known.remove(peer);
            } else if (effect instanceof Out.After) {
              isTicking = true;
            }
          });
    }
  }

  private void connect(Node from, Node to, String address) {
    from.neighbours.put(to.id, to);
    to.neighbours.put(from.id, from);
    boolean isSlow = from == device;
    from.handle(
        new In.PeerUp<>(
            to.id, new PeerLink(Direction.OUTBOUND, "", false, Multiaddr.of(address), isSlow)),
        null);
    to.handle(
        new In.PeerUp<>(
            from.id, new PeerLink(Direction.INBOUND, "", false, Multiaddr.of(address), isSlow)),
        null);
  }

  private void disconnect(Node one, Node other) {
    one.handle(new In.PeerDown<>(other.id), null);
    other.handle(new In.PeerDown<>(one.id), null);
  }

  private void run(long durationMs) {
    for (long endMs = nowMs + durationMs; nowMs < endMs; nowMs += 1_000) {
      for (Node node : List.of(device, gateway, provider)) {
        if (node.isTicking) {
          node.isTicking = false;
          node.handle(new In.Fired<>(Timer.TICK), null);
        }
      }
      while (!steps.isEmpty()) {
        steps.remove().run();
      }
    }
  }

  @BeforeEach
  void start() {
    connect(provider, gateway, "/memory/1");
    connect(device, gateway, "/memory/2");
    connect(device, provider, "/p2p-circuit");
    device.offer("/sensor");
    provider.offer("/prices");
    run(MINUTE_MS);
  }

  @Test
  void onlyChangesCrossTheLine() {
    messagesOnLine = 0;
    run(100 * MINUTE_MS);
    assertThat(messagesOnLine).as("the renewals of the device").isEqualTo(3);
    assertThat(device.known).containsExactly(Map.entry(provider.id, Set.of("/prices")));
    assertThat(provider.known).containsExactly(Map.entry(device.id, Set.of("/sensor")));

    provider.offer("/stock");
    run(2_000);
    assertThat(device.known).containsExactly(Map.entry(provider.id, Set.of("/stock")));
  }

  @Test
  void theEndOfAnOfferArrivesDespiteFailures() {
    run(10 * MINUTE_MS);
    isLineFailing = true;
    disconnect(provider, gateway);
    run(3 * MINUTE_MS);
    assertThat(device.known).containsKey(provider.id);
    isLineFailing = false;
    run(MINUTE_MS);
    assertThat(device.known).isEmpty();
  }

  @Test
  void offersOutlastOnlyAShortBreak() {
    disconnect(device, gateway);
    connect(device, gateway, "/memory/2");
    run(10 * MINUTE_MS);
    assertThat(device.known).containsKey(provider.id);
    assertThat(provider.known).containsKey(device.id);

    disconnect(device, gateway);
    run(2 * MINUTE_MS);
    assertThat(device.known).isEmpty();
    assertThat(provider.known).isEmpty();
  }
}
