package io.kaiku.discovery.pex.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.kernel.record.SignedRecord;
import java.util.List;

/**
 * A peer whose record and metadata have valid signatures.
 *
 * @param entry the original envelopes, which are forwarded to other peers
 */
public record KnownPeer(PeerMetadata metadata, SignedRecord signed, PexEntry entry) {
  /** Verifies both signatures of an entry, and that they belong to the same peer. */
  public static KnownPeer verify(PexEntry entry) throws MalformedException {
    var metadata = PeerMetadata.open(entry.metadata());
    var record = SignedRecord.open(entry.record());
    if (!record.peer().equals(metadata.peerId())) {
      throw new MalformedException("the peer record and the metadata belong to different peers");
    }
    return new KnownPeer(metadata, record, entry);
  }

  /** Returns whether neither sequence number is lower than the other entry's, and one is higher. */
  boolean supersedes(KnownPeer other) {
    int byMetadata = Long.compareUnsigned(metadata.seq(), other.metadata.seq());
    int byRecord = Long.compareUnsigned(record().seq(), other.record().seq());
    return byMetadata >= 0 && byRecord >= 0 && byMetadata + byRecord > 0;
  }

  /**
   * Returns whether this entry has a sequence number that would keep other peers from accepting
   * {@code current}.
   */
  boolean outranks(KnownPeer current) {
    return !entry.equals(current.entry) && !current.supersedes(this);
  }

  /** Returns the form in which the peer is persisted: a message with only its entry. */
  public Bytes encoded() {
    return new PexMessage(List.of(entry)).encoded();
  }

  /** Decodes and verifies the result of {@link #encoded}. */
  public static KnownPeer decode(Bytes bytes) throws MalformedException {
    List<PexEntry> entries = PexMessage.decode(bytes).entries();
    if (entries.isEmpty()) {
      throw new MalformedException(
          "the peer exchange message in the datastore contains no peer entry");
    }
    return verify(entries.getFirst());
  }

  public PeerRecord record() {
    return signed.record();
  }
}
