package io.kaiku.node.protocol;

import java.util.List;

/**
 * A subscription to changes of remote peers, which the subscriber drains at its own pace.
 *
 * <p>The changes of one peer are coalesced into its latest state, and at most one notification is
 * outstanding. The subscription of a slow subscriber therefore holds at most one entry for each
 * peer that is connected or that it last saw as connected. Thread-safe.
 */
public interface PeerFeed extends Registration {

  /** A subscription that never reports a change. */
  PeerFeed NONE =
      new PeerFeed() {
        @Override
        public List<PeerState> drain() {
          return List.of();
        }

        @Override
        public void close() {}
      };

  /**
   * Returns the latest state of each peer that has changed since the previous call. The first call
   * returns all connected peers. The next change after a call notifies the subscriber again.
   */
  List<PeerState> drain();
}
