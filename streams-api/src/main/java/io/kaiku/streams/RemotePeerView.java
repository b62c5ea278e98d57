package io.kaiku.streams;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.concurrent.SerialExecutor;
import io.kaiku.node.protocol.PeerFeed;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.swarm.peers.KnownAddress;
import io.kaiku.swarm.peers.PeerInfo;
import io.kaiku.swarm.peers.Peerstore;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Presents the peerstore and the connection table as API types. */
final class RemotePeerView {

  private static final Logger LOG = LoggerFactory.getLogger(RemotePeerView.class);

  private final PeerHandle handle;

  RemotePeerView(PeerHandle handle) {
    this.handle = handle;
  }

  CompletionStage<List<RemotePeer>> all() {
    return ApiFutures.translated(
        handle.peerstore().ask(Peerstore::snapshot).thenApply(this::withConnections),
        cause -> new KaikuException.Unanswered("peers", "the peerstore", cause));
  }

  private List<RemotePeer> withConnections(List<PeerInfo> known) {
    Map<PeerId, PeerState> connected = new LinkedHashMap<>();
    handle.swarm().peers().forEach(state -> connected.put(state.peer(), state));
    return known.stream()
        .filter(info -> !info.peer().equals(handle.id()))
        .map(info -> remote(info, Optional.ofNullable(connected.get(info.peer()))))
        .toList();
  }

  private static RemotePeer remote(PeerInfo info, Optional<PeerState> state) {
    return new RemotePeer(
        info.peer(),
        new RemotePeer.Labels(
            info.labels().name(), info.labels().dataCentre(), info.software().agentVersion()),
        state.map(PeerState::protocols).orElse(info.software().protocols()),
        info.addresses().stream().map(KnownAddress::address).toList(),
        state.map(PeerState::connections).orElse(List.of()).stream()
            .map(RemotePeerView::link)
            .toList());
  }

  private static RemotePeer.Link link(Connection connection) {
    long rttNanos = connection.stats().rttNanos();
    return new RemotePeer.Link(
        connection.remoteAddress(),
        connection.direction() == Direction.OUTBOUND,
        connection.limited(),
        rttNanos < 0 ? Optional.empty() : Optional.of(Duration.ofNanos(rttNanos)));
  }

  Registration watch(Consumer<PeerChange> listener) {
    ChangeNotifier notifier = new ChangeNotifier(listener);
    PeerFeed feed = handle.swarm().feed(notifier.serial::wake);
    notifier.feed.set(feed);
    notifier.serial.wake();
    return feed::close;
  }

  /**
   * Converts peer states to {@link PeerChange}s. It tracks connection epochs, so that each connect
   * and disconnect is reported once.
   */
  private static final class ChangeNotifier {
    private final Consumer<PeerChange> listener;
    private final AtomicReference<PeerFeed> feed = new AtomicReference<>();
    private final SerialExecutor serial =
        SerialExecutor.onVirtualThreads("kaiku-peers", this::drain);
    private final Map<PeerId, Long> reportedEpochs = new HashMap<>();

    ChangeNotifier(Consumer<PeerChange> listener) {
      this.listener = listener;
    }

    private void drain() {
      PeerFeed changes = feed.get();
      if (changes != null) {
        changes.drain().forEach(this::onChange);
      }
    }

    private void onChange(PeerState state) {
      PeerId peer = state.peer();
      Long epoch = reportedEpochs.get(peer);
      if (epoch != null && (!state.connected() || epoch != state.epoch())) {
        reportedEpochs.remove(peer);
        notifyListener(new PeerChange.Disconnected(peer, state.left().orElseThrow()));
      }
      if (state.connected() && reportedEpochs.putIfAbsent(peer, state.epoch()) == null) {
        notifyListener(new PeerChange.Connected(peer));
      }
    }

    private void notifyListener(PeerChange change) {
      try {
        listener.accept(change);
      } catch (RuntimeException | Error e) {
        LOG.warn("a listener passed to Peer.onPeers threw", e);
      }
      serial.afterCallback();
    }
  }
}
