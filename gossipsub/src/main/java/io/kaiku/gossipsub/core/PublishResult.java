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
 * @param isCopied whether the plain copies of a batch were sent to a peer
 */
public record PublishResult(
    String topic,
    Bytes id,
    List<PeerId> acknowledged,
    List<PeerId> sent,
    List<String> remoteDataCentres,
    boolean isCopied) {
  /** Creates the result of a message without copies. */
  public PublishResult(
      String topic,
      Bytes id,
      List<PeerId> acknowledged,
      List<PeerId> sent,
      List<String> remoteDataCentres) {
    this(topic, id, acknowledged, sent, remoteDataCentres, false);
  }

  /** Returns the result of a batch whose copies were sent to a peer. */
  public PublishResult copied() {
    return new PublishResult(topic, id, acknowledged, sent, remoteDataCentres, true);
  }

  public PublishResult {
    acknowledged = List.copyOf(acknowledged);
    sent = List.copyOf(sent);
    remoteDataCentres = List.copyOf(remoteDataCentres);
  }
}
