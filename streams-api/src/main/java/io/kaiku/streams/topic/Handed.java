package io.kaiku.streams.topic;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.List;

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
    sent = List.copyOf(sent);
    beyond = List.copyOf(beyond);
  }
}
