package io.kaiku.streams.topic;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.List;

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
    sent = List.copyOf(sent);
    beyond = List.copyOf(beyond);
  }
}
