package io.kaiku.streams.internal.spi;

import io.kaiku.kernel.bytes.Bytes;
import java.util.Map;

/** Implemented by a codec that needs the headers of an event to decode it. */
public interface ContentTypeDecoder<T> {
  /**
   * The header of a payload that only looks encoded. Its value is the size of that payload, so it
   * has no effect if it is copied to an event with the encoded form.
   */
  String VERBATIM_HEADER = "kaiku-verbatim";

  /** Decodes a numbered or stored event. */
  T decode(Bytes bytes, Map<String, String> headers);

  /** Returns the headers that an event needs in addition to its own to be decoded correctly. */
  Map<String, String> headersFor(Bytes payload, Map<String, String> headers);
}
