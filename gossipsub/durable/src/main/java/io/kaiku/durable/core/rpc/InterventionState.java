package io.kaiku.durable.core.rpc;

import java.util.stream.Stream;

/** What a keeper knows of the skip of an event, or the retry of a dead letter. */
public enum InterventionState {
  /** The intervention is possible, but has not been requested, or too many retries are pending. */
  OPEN(0),
  /** The intervention is stored, and waits for a member to carry it out. */
  PENDING(1),
  RESOLVED(2),
  /** The event to skip is not failing, or the event to retry is no longer stored. */
  NO_EVENT(3),
  NO_SUBSCRIPTION(4);

  final int code;

  InterventionState(int code) {
    this.code = code;
  }

  static InterventionState fromCode(int code) {
    return Stream.of(values()).filter(state -> state.code == code).findFirst().orElse(OPEN);
  }
}
