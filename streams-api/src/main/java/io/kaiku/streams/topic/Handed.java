package io.kaiku.streams.topic;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.AbstractList;
import java.util.List;
import java.util.stream.Stream;

/**
 * The result of publishing a message. An acknowledgement means that a peer has received the
 * message, not that it has validated or processed it.
 *
 * @param id the message ID
 * @param received the peers that acknowledged the message
 * @param sent the other peers to which it was sent: they do not support acknowledgements, or had
 *     not responded yet
 * @param beyond the data centres that it reached through other peers
 * @see Topic#publish
 */
public record Handed(Bytes id, List<PeerId> received, List<PeerId> sent, List<String> beyond) {
  /** Copies the lists. */
  public Handed {
    received = List.copyOf(received);
    sent = sent instanceof LegacyOthers ? sent : List.copyOf(sent);
    beyond = List.copyOf(beyond);
  }

  /**
   * Creates a result in which {@code peers} have acknowledged the message and {@code others} have
   * not.
   *
   * @deprecated Use the canonical constructor.
   */
  @Deprecated
  public Handed(Bytes id, List<PeerId> peers, List<PeerId> others) {
    this(id, peers, new LegacyOthers(others), List.of());
  }

  /**
   * Returns the peers that the message was sent to directly, acknowledged or not.
   *
   * @deprecated Use {@link #received()} and {@link #sent()}.
   */
  @Deprecated
  public List<PeerId> peers() {
    return sent instanceof LegacyOthers
        ? received
        : Stream.concat(received.stream(), sent.stream()).toList();
  }

  /**
   * Returns the list that was passed to the deprecated constructor. It is empty in the result of
   * {@code publish}, where {@link #peers()} includes slow peers.
   *
   * @deprecated Use {@link #sent()}.
   */
  @Deprecated
  public List<PeerId> others() {
    return sent instanceof LegacyOthers ? sent : List.of();
  }

  /** Marks the deprecated constructor's argument, so that the deprecated accessors return it. */
  private static final class LegacyOthers extends AbstractList<PeerId> {
    private final List<PeerId> peers;

    LegacyOthers(List<PeerId> peers) {
      this.peers = List.copyOf(peers);
    }

    @Override
    public PeerId get(int index) {
      return peers.get(index);
    }

    @Override
    public int size() {
      return peers.size();
    }
  }
}
