package io.kaiku.gossipsub.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/** What a test says of links. */
final class TestLinkStatus implements LinkStatus {
  final Map<PeerId, Long> roundTripsMs = new HashMap<>();
  final Set<PeerId> slow = new HashSet<>();
  Bytes record = Bytes.EMPTY;

  @Override
  public long roundTripMs(PeerId peer) {
    return roundTripsMs.getOrDefault(peer, 0L);
  }

  @Override
  public boolean isSlow(PeerId peer) {
    return slow.contains(peer);
  }

  @Override
  public Bytes signedRecord(PeerId peer) {
    return record;
  }
}
