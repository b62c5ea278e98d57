package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;

/**
 * The reason why a keeper cannot delete the events from some time on.
 *
 * @param name the subscription or the site
 * @param sinceMs the timestamp of the oldest event that it needs, {@link #UNKNOWN_MS} or {@link
 *     #NONE_MS}
 */
public record Hold(Kind kind, String name, long sinceMs) {
  /** The time of a hold whose oldest event this keeper has yet to copy or to find. */
  public static final long UNKNOWN_MS = -1;

  /** The time of a hold that needs no event. */
  public static final long NONE_MS = Long.MAX_VALUE;

  /** The most holds in the status of a keeper. */
  public static final int MAX_REPORTED = 16;

  /** What needs the events. The names of the constants are part of the wire format. */
  public enum Kind {
    SUBSCRIPTION("the subscription %s has not handled", "run its consumers, or delete it"),
    DEAD_LETTERS("the open dead letters of the subscription %s need", "retry or discard them"),
    UNCLAIMED("no subscription of the work queue takes", "create one for its subject, or purge it"),
    SITE("the site %s has not imported", "restore its link, or remove it from the topic");

    private final String cause;
    private final String remedy;

    Kind(String cause, String remedy) {
      this.cause = cause;
      this.remedy = remedy;
    }
  }

  public boolean isKnown() {
    return sinceMs != UNKNOWN_MS;
  }

  /** Returns the cause and the remedy as a clause about the keeper. */
  public String text() {
    return "it holds back the space of all events since "
        + Instant.ofEpochMilli(sinceMs).truncatedTo(ChronoUnit.SECONDS)
        + ", because "
        + kind.cause.replace("%s", name)
        + " the first of them; "
        + kind.remedy;
  }

  public Wire.Hold toWire() {
    return Wire.Hold.newBuilder().setKind(kind.name()).setName(name).setSinceMs(sinceMs).build();
  }

  /** Returns the holds of a keeper, without kinds that a later release has added. */
  public static List<Hold> allOf(Wire.Health health) {
    return health.getHoldsList().stream()
        .map(
            wire ->
                ValueDecoder.constant(Kind.class, wire.getKind())
                    .map(kind -> new Hold(kind, wire.getName(), wire.getSinceMs())))
        .flatMap(Optional::stream)
        .toList();
  }
}
