package io.kaiku.queue.core;

/** What a {@link QueueGroupMember} reports to its peer. */
public sealed interface QueueGroupEvent
    permits QueueGroupNotice, QueueGroupEvent.Signal, QueueGroupEvent.Missed {

  /** An event without data. */
  enum Signal implements QueueGroupEvent {
    /** The peer is to look the group up in the directory, and report the result with a command. */
    LOOK_UP,
    /** Each bucket has an owner. */
    READY,
    /** All calls of the handler hang, so the member gives its share up. */
    STUCK,
    /** The leaving member needs no further events. */
    HANDED_OVER,
    /** The member has ended. */
    LEFT
  }

  /** Up to this many events of the member's share will not be handled. */
  record Missed(Loss cause, long count) implements QueueGroupEvent {}

  /** Why events are missed. */
  enum Loss {
    /** The backlog was full, or the only member that had them has failed. */
    BACKLOG,
    /** The consumer's buffer was full. */
    BUFFER,
    /** Their key was still failing when the member left, and no other member could take them. */
    RETRYING
  }
}
