package io.kaiku.streams.internal.peer;

import io.kaiku.discovery.pex.actor.PeerDirectory;
import io.kaiku.discovery.pex.actor.PeerExchangeModule;
import io.kaiku.discovery.pex.core.PeerExchange;
import io.kaiku.discovery.pex.core.PeerMetadata;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.Registration;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.ContextFuture;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Resolves the data centres of peers from the signed metadata that they send through peer exchange.
 * It can wait for the metadata of a newly connected peer that supports that protocol. Thread-safe.
 */
public final class DataCentreResolver {

  private static final int MAX_TIMED_OUT = 1024;

  private final PeerHandle peer;
  private final PeerDirectory directory;
  private final String localDataCentre;
  private final long timeoutMs;

  private final Set<Runnable> pending = ConcurrentHashMap.newKeySet();
  private volatile boolean stopped;

  /** Peers whose metadata did not arrive in time. They are not waited for again. */
  private final Map<PeerId, Boolean> timedOut =
      Collections.synchronizedMap(
          new LinkedHashMap<>() {
            @Override
            protected boolean removeEldestEntry(Map.Entry<PeerId, Boolean> eldest) {
              return size() > MAX_TIMED_OUT;
            }
          });

  DataCentreResolver(PeerHandle peer, PeerExchangeModule peers, long timeoutMs) {
    this.peer = peer;
    this.directory = peers.directory();
    this.localDataCentre = peers.dataCentre();
    this.timeoutMs = timeoutMs;
  }

  /** Returns the data centre of a peer, or an empty string if it is not known yet. */
  public String of(PeerId remote) {
    return remote.equals(peer.id()) ? localDataCentre : directory.dataCentre(remote);
  }

  /**
   * Resolves the data centres of several peers, and omits those that are still unknown after the
   * timeout.
   */
  public CompletionStage<SortedSet<String>> of(Collection<PeerId> peers) {
    if (isResolved(peers)) {
      return CompletableFuture.completedFuture(knownDataCentres(peers));
    }
    CompletableFuture<SortedSet<String>> result = new ContextFuture<>();
    // Called by the peer exchange actor or the timer, neither of which may run user callbacks.
    Runnable complete =
        () -> ApiFutures.runCallback(() -> result.complete(knownDataCentres(peers)));
    pending.add(complete);
    Runnable check =
        () -> {
          if (stopped || isResolved(peers)) {
            complete.run();
          }
        };
    Registration listener = directory.onChange(change -> check.run());
    Registration timer = peer.tools().alarms().in(timeoutMs, () -> onTimeout(peers, complete));
    check.run();
    return result.whenComplete(
        (dataCentres, failure) -> {
          pending.remove(complete);
          listener.close();
          timer.close();
        });
  }

  /** Returns whether any remote peer is known to have a data centre label. */
  public boolean isAnyKnown() {
    return directory.allMetadata().stream().anyMatch(known -> !known.dataCentre().isEmpty());
  }

  /**
   * Returns the other data centres of the network, each mapped to whether one of its peers is
   * connected.
   */
  Map<String, Boolean> remoteDataCentres() {
    Map<String, Boolean> peers = new HashMap<>();
    for (PeerMetadata metadata : directory.allMetadata()) {
      String label = metadata.dataCentre();
      if (!label.isEmpty() && !label.equals(localDataCentre) && !peers.getOrDefault(label, false)) {
        peers.put(label, peer.swarm().peer(metadata.peerId()).isPresent());
      }
    }
    return peers;
  }

  /** Completes all pending lookups with what is known. */
  void stop() {
    stopped = true;
    pending.forEach(Runnable::run);
  }

  private void onTimeout(Collection<PeerId> peers, Runnable complete) {
    peers.stream()
        .filter(id -> directory.metadata(id).isEmpty())
        .forEach(id -> timedOut.put(id, true));
    complete.run();
  }

  private boolean isResolved(Collection<PeerId> peers) {
    for (PeerId id : peers) {
      if (directory.metadata(id).isEmpty() && expectsMetadata(id)) {
        return false;
      }
    }
    return true;
  }

  private boolean expectsMetadata(PeerId remote) {
    return !timedOut.containsKey(remote)
        && peer.swarm()
            .peer(remote)
            .flatMap(state -> state.bestOf(List.of(PeerExchange.PROTOCOL)))
            .isPresent();
  }

  private SortedSet<String> knownDataCentres(Collection<PeerId> peers) {
    SortedSet<String> dataCentres = new TreeSet<>();
    peers.forEach(remote -> dataCentres.add(of(remote)));
    dataCentres.remove("");
    return Collections.unmodifiableSortedSet(dataCentres);
  }
}
