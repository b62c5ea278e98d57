package io.kaiku.gossipsub.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** A {@link NetworkStatus} whose values the test sets. */
final class TestNetworkStatus implements NetworkStatus {
  final Map<PeerId, Long> roundTripsMs = new HashMap<>();
  final Set<PeerId> slow = new HashSet<>();
  final Set<PeerId> busy = new HashSet<>();
  Map<String, Boolean> dataCentres = Map.of();
  Bytes record = Bytes.EMPTY;
  long ackTimeoutMs;
  boolean hasConnections;
  boolean limited;

  @Override
  public long roundTripMs(PeerId peer) {
    return roundTripsMs.getOrDefault(peer, 0L);
  }

  @Override
  public boolean isSlow(PeerId peer) {
    return slow.contains(peer);
  }

  @Override
  public boolean isLimited(PeerId peer) {
    return limited;
  }

  @Override
  public Bytes signedRecord(PeerId peer) {
    return record;
  }

  @Override
  public boolean isBusy(PeerId peer) {
    return busy.contains(peer);
  }

  @Override
  public boolean hasRoom(List<PeerId> peers) {
    return peers.stream().noneMatch(busy::contains);
  }

  @Override
  public long ackTimeoutMs(PeerId peer) {
    return ackTimeoutMs;
  }

  @Override
  public boolean hasConnections() {
    return hasConnections;
  }

  @Override
  public Map<String, Boolean> dataCentres() {
    return dataCentres;
  }
}
