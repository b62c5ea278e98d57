package io.kaiku.node.carrier;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A codec whose messages a {@link LinkCarrier} compresses on their way to other data centres. An
 * encoded message must not start with a zero byte, which marks compressed messages; a protobuf
 * message never does. The methods are called in the actor.
 */
public interface CompressingCodec<M> extends LinkCodec<M> {
  /** Returns whether the local peer has a data centre, and so accepts compressed messages. */
  boolean hasDataCentre();

  /** Returns the data centre of a peer if it differs from the local one, or else null. */
  @Nullable String remoteDataCentreOf(PeerId peer);

  /**
   * Divides an encoded message into sections that are compressed separately. A section must not mix
   * topics or publishers, or its size could reveal the content of one to another.
   *
   * @return the sections in order, or none if the message must not be compressed
   */
  List<Bytes> sectionsOf(M message, Bytes encoded);
}
