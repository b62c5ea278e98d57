package io.kaiku.gossipsub.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.List;

/**
 * A message that was published.
 *
 * @param id what identifies it in the topic
 * @param acknowledged the peers that have confirmed that they have it
 * @param sent the peers to which it was sent besides: they do not confirm, or had not yet
 * @param remoteDataCentres the data centres that it has reached through others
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
