package io.kaiku.queue.core;

import io.kaiku.kernel.id.PeerId;

/**
 * A fact about another member of a queue group that the operator should know.
 *
 * @param declared the subjects or the type that the member has declared, if these differ
 */
public record QueueGroupNotice(Kind kind, PeerId peer, String declared) implements QueueGroupEvent {
  /** What has been found. */
  public enum Kind {
    /** The member filters by other subjects. */
    OTHER_SUBJECTS,
    /** The member's handler takes another subtype. */
    OTHER_TYPE,
    /** The member does not receive events that wait in its buckets. */
    STALLED,
    /** The member has stopped responding without leaving. */
    SILENT,
    /** The peer is ignored, because the group has reached its maximum size. */
    FULL
  }
}
