package io.kaiku.durable.core.consume;

/** What a {@link SubscriptionMember} reports to the application. */
public sealed interface MemberEvent {

  /** The subscription exists, so it will receive every event that is acknowledged from now on. */
  record Ready() implements MemberEvent {}

  /** Too few keepers respond, or store the progress of the member. It is repeated. */
  record Waiting(String cause) implements MemberEvent {}

  /** The application takes no events, so the member gives up its share until it does. */
  record Stuck() implements MemberEvent {}

  /** Another member does something else with its share of the events. It is repeated. */
  record RolesDiffer(String own, String other) implements MemberEvent {}

  /** A majority has stored what was finished before the commits with tokens up to this one. */
  record Committed(long token) implements MemberEvent {}

  /** The member has ended, because it cannot work. */
  record Failed(String cause, boolean isDenied) implements MemberEvent {
    Failed(String cause) {
      this(cause, false);
    }
  }

  /** The member has ended as requested, and a majority has its progress. */
  record Stopped() implements MemberEvent {}
}
