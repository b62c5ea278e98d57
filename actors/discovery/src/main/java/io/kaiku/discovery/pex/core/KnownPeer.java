package io.kaiku.discovery.pex.core;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.kernel.record.SignedRecord;

/**
 * A peer of our network whose signatures were verified.
 *
 * @param entry what to tell others of it
 */
public record KnownPeer(PeerMetadata card, SignedRecord signed, PexEntry entry) {
  /** Believes an entry, at the cost of two signatures. */
  public static KnownPeer verified(PexEntry entry) throws MalformedException {
    var card = PeerMetadata.open(entry.card());
    var record = SignedRecord.open(entry.record());
    if (!record.peer().equals(card.peerId())) {
      throw new MalformedException("record and card are of two peers");
    }
    return new KnownPeer(card, record, entry);
  }

  /** Returns whether neither sequence number is lower than the other entry's, and one is higher. */
  boolean supersedes(KnownPeer other) {
    int byCard = Long.compareUnsigned(card.seq(), other.card.seq());
    int byRecord = Long.compareUnsigned(record().seq(), other.record().seq());
    return byCard >= 0 && byRecord >= 0 && byCard + byRecord > 0;
  }

  /** Returns whether this entry would keep other peers from accepting {@code current}. */
  boolean outranks(KnownPeer current) {
    return !entry.equals(current.entry) && !current.supersedes(this);
  }

  public PeerRecord record() {
    return signed.record();
  }
}
