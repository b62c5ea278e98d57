package io.kaiku.streams.topic;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.AbstractList;
import java.util.List;
import java.util.stream.Stream;

/**
 * A message that was published.
 *
 * @param id what identifies it in the topic
 * @param received the peers that have confirmed that they have it
 * @param sent the peers to which it was sent besides: they do not confirm, or had not yet
 * @param beyond the data centres that it has reached through others
 */
public record Handed(Bytes id, List<PeerId> received, List<PeerId> sent, List<String> beyond) {
  /** Keeps immutable lists. */
  public Handed {
    received = List.copyOf(received);
    sent = sent instanceof Others ? sent : List.copyOf(sent);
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
    this(id, peers, new Others(others), List.of());
  }

  /**
   * Returns the peers that the message was sent to directly, acknowledged or not.
   *
   * @deprecated Use {@link #received()} and {@link #sent()}.
   */
  @Deprecated
  public List<PeerId> peers() {
    return sent instanceof Others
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
    return sent instanceof Others ? sent : List.of();
  }

  /** Marks the deprecated constructor's argument, so that the deprecated accessors return it. */
  private static final class Others extends AbstractList<PeerId> {
    private final List<PeerId> peers;

    Others(List<PeerId> peers) {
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
