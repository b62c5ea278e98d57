package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;

/** Something that the operator of a keeper should know. */
public sealed interface KeeperEvent {

  /** Batches of a stream were damaged. They are fetched again from another keeper. */
  record Damaged(StreamId stream) implements KeeperEvent {}

  /** The keeper refuses new events, or changes of subscriptions, until there is space. */
  record Full(String cause) implements KeeperEvent {}

  /** The store has failed, and the keeper refuses all requests until a new one replaces it. */
  record Failed(String cause) implements KeeperEvent {}

  /** A condition that the operator should act on. The keeper limits how often it repeats one. */
  record Warning(String text) implements KeeperEvent {}

  /** Acknowledged events are missing, or may be. */
  record Loss(String text) implements KeeperEvent {}

  /** A change of the catalogue or the group that the operator may want to find later. */
  record Notice(String text) implements KeeperEvent {}

  /** The ordered topic has been opened, changed or deleted. */
  record Changed() implements KeeperEvent {}

  /** A batch was refused. */
  record Rejected(PeerId from, Refusal refusal) implements KeeperEvent {}
}
