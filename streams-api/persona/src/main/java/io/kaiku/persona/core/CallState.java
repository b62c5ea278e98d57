package io.kaiku.persona.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.HpkeKeyPair;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.id.PublicKey;
import org.jspecify.annotations.Nullable;

/** The state of one call, from its REQUEST until the peers are connected. */
final class CallState {
  /**
   * The phases of the caller and then those of the callee, each in the order in which they occur.
   */
  enum Phase {
    AWAITING_ANSWER,
    PREPARING_CONFIRM,
    AWAITING_SYNC,
    CALLER_CONNECTING,

    DECIDING,
    AWAITING_CONFIRM,
    PREPARING_SYNC,
    CALLEE_CONNECTING
  }

  final Bytes id;
  final ChannelRoute route;
  final PublicKey remote;
  Phase phase;

  /** The key that opens the remote persona's messages, for only as long as one is expected. */
  @Nullable HpkeKeyPair oneTimeKey;

  /** The key to which messages for the remote persona are sealed. */
  Bytes recipientKey;

  /**
   * The key of the tags of sent messages: the digest of the latest received one, if there is one.
   */
  Bytes sendingTagKey;

  /** The key of the tags of expected messages, which is the digest of a sent one; or empty. */
  Bytes receivingTagKey = Bytes.EMPTY;

  Seals.@Nullable Draft sent;
  int transmissions;
  long transmittedMs;

  boolean isPunching;
  boolean isConnected;

  CallState(
      Bytes id,
      ChannelRoute route,
      PublicKey remote,
      Phase phase,
      Bytes recipientKey,
      Bytes sendingTagKey) {
    this.id = id;
    this.route = route;
    this.remote = remote;
    this.phase = phase;
    this.recipientKey = recipientKey;
    this.sendingTagKey = sendingTagKey;
  }

  PeerId remoteId() {
    return PeerId.of(remote);
  }
}
