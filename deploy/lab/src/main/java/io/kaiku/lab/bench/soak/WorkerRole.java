package io.kaiku.lab.bench.soak;

import java.util.Locale;

/** What a worker process does. The name of each participant starts with its role and a hyphen. */
public enum WorkerRole {
  /** Keeps the durable topic. In a flat network, it is a seed. */
  KEEPER,
  /** Connects its site to the others, and is a seed. */
  BORDER,
  /** Publishes to all topics, and makes calls. */
  PUBLISHER,
  /** Subscribes to the live topics, and consumes named subscriptions. */
  SUBSCRIBER,
  /** Responds to calls, and is a member of the queue group. */
  SERVICE,
  /** Starts and closes short-lived buses. */
  VISITOR;

  /** Returns the role of a participant. */
  public static WorkerRole of(String participant) {
    return valueOf(participant.substring(0, participant.indexOf('-')).toUpperCase(Locale.ROOT));
  }
}
