package io.kaiku.identify.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.record.SignedRecord;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** An event of the {@link Identify} state machine. */
public sealed interface IdentifyEvent {
  /** Returns the remote peer that the event concerns. */
  PeerId peer();

  /**
   * A response or a push was accepted from the peer.
   *
   * @param message the merge of all its messages so far. The key, record and observed address are
   *     present only if the last message had them, and the key only if it matches the peer ID
   * @param addresses its listen addresses without {@code /p2p}, at most {@link
   *     IdentifyReader#MAX_ADDRESSES}
   * @param record its signed peer record, if it sent a valid one that is newer than the last
   */
  record Identified(
      PeerId peer,
      IdentifyMessage message,
      List<Multiaddr> addresses,
      @Nullable SignedRecord record)
      implements IdentifyEvent {}

  /** A query failed, or the peer is not connected. */
  record Failed(PeerId peer, String reason) implements IdentifyEvent {}

  /**
   * The peer reported the address, without {@code /p2p}, at which it sees the local peer. A single
   * report is not trustworthy.
   */
  record AddressObserved(PeerId peer, long connection, Multiaddr address)
      implements IdentifyEvent {}

  /** All or part of a message from the peer was ignored. */
  record Ignored(PeerId peer, Cause cause) implements IdentifyEvent {}

  /** Entries of the local message were omitted from a response because they did not fit. */
  record Truncated(PeerId peer, int omitted) implements IdentifyEvent {}

  /** The reason for ignoring input. The constant names are part of metric names. */
  enum Cause {
    /** The public key does not match the authenticated peer ID. */
    WRONG_PUBLIC_KEY,
    /** The signed record is malformed, wrongly signed, or another peer's. */
    BAD_RECORD,
    /** The signed record is older than the one that is known. */
    OLD_RECORD,
    /** A listen address ends in another peer's ID. */
    OTHER_PEERS_ADDRESS,
    /** Addresses or protocols were malformed or exceeded their limit. */
    ENTRIES,
    /** The push exceeded a rate limit, or its sender has disconnected. */
    PUSH_RATE
  }
}
