package io.kaiku.streams.internal.spi;

import io.kaiku.kernel.bytes.Bytes;
import org.jspecify.annotations.Nullable;

/** Implemented by a codec that needs the content type of an event to decode it. */
public interface ContentTypeDecoder<T> {
  /** Decodes a numbered or stored event. Raw bytes are sent without a content type. */
  T decode(Bytes bytes, @Nullable String contentType);
}
