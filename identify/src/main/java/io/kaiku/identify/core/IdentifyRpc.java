package io.kaiku.identify.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import org.jspecify.annotations.Nullable;

/** The questions and answers of identify. */
public sealed interface IdentifyRpc {
  /**
   * Asks a peer who it is.
   *
   * @param observed where we see the peer that asks; null in questions of our own
   */
  record Who(@Nullable Multiaddr observed) implements IdentifyRpc {}

  /**
   * What a peer says of itself: its answer, or a push.
   *
   * @param connection that it came over
   * @param cut whether entries were left out that are malformed, or too many
   */
  record Said(long connection, IdentifyMessage message, boolean cut) implements IdentifyRpc {}

  /** What we say of ourselves, encoded: our answer, or a push. */
  record Telling(Bytes message) implements IdentifyRpc {}

  /** A push was heard. */
  record Heard() implements IdentifyRpc {}
}
