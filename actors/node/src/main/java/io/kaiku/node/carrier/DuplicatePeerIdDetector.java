package io.kaiku.node.carrier;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Detects two processes that share a PeerId, by observing the substreams to and from one peer. A
 * peer reads one substream per PeerId, so such processes keep displacing each other. A failover
 * between connections can cause the same displacement once, so only a repetition is reported.
 */
final class DuplicatePeerIdDetector {
  private static final long REPEAT_WITHIN_MS = 30_000;

  private @Nullable Connection latest;
  private OptionalLong lastSymptomMs = OptionalLong.empty();

  /**
   * Records an inbound substream. Two processes are suspected of sharing the PeerId if the
   * substream arrives on an older connection than the previous substream did, while the newer
   * connection is still open.
   *
   * @return the connection of the other process, if the remote PeerId is duplicated
   */
  Optional<Connection> substreamOpened(Connection connection, long nowMs) {
    Connection previous = latest;
    latest = connection;
    boolean returned = previous != null && connection.id() < previous.id() && !previous.isClosed();
    return returned && isRepeated(nowMs) ? Optional.ofNullable(previous) : Optional.empty();
  }

  /**
   * Records the end of the outbound substream. Two processes are suspected of sharing the PeerId if
   * the remote peer has reset the substream with {@code SUPPLANTED}.
   *
   * @return whether the local PeerId is duplicated
   */
  boolean substreamEnded(End end, long nowMs) {
    return end.by() == End.By.PEER && end.code().equals(ErrorCode.SUPPLANTED) && isRepeated(nowMs);
  }

  private boolean isRepeated(long nowMs) {
    boolean repeated =
        lastSymptomMs.isPresent() && nowMs - lastSymptomMs.getAsLong() <= REPEAT_WITHIN_MS;
    lastSymptomMs = OptionalLong.of(nowMs);
    return repeated;
  }
}
