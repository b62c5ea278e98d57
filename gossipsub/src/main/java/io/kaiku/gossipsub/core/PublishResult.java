package io.kaiku.gossipsub.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.List;

/**
 * The result of a successful publish.
 *
 * @param id the message id
 * @param acknowledged the peers that have acknowledged the message
 * @param sent the other peers that it was sent to, which send no acknowledgements or were late
 * @param remoteDataCentres the data centres that it has reached through other peers
 */
public record PublishResult(
    String topic,
    Bytes id,
    List<PeerId> acknowledged,
    List<PeerId> sent,
    List<String> remoteDataCentres) {
  public PublishResult {
    acknowledged = List.copyOf(acknowledged);
    sent = List.copyOf(sent);
    remoteDataCentres = List.copyOf(remoteDataCentres);
  }
}
