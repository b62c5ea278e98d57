package io.kaiku.discovery.pex.core;

import io.kaiku.kernel.bytes.Bytes;

/**
 * One peer in a {@link PexMessage}, still encoded and unverified.
 *
 * @param record the signed envelope of its peer record
 * @param metadata the signed envelope of its {@link PeerMetadata}
 */
public record PexEntry(Bytes record, Bytes metadata) {
  /** Returns the size of both envelopes in bytes. */
  int size() {
    return record.size() + metadata.size();
  }
}
