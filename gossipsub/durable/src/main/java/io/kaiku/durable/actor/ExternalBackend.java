package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.TopicSpec;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.UnaryOperator;

/** A system other than keepers that stores some topics of one peer, and also manages them. */
public interface ExternalBackend extends TopicBackend {
  /** Creates a topic with its dead letters unless it exists, and returns its actual rules. */
  CompletionStage<TopicSpec> declare(String topic, UnaryOperator<TopicSpec> definition);

  /** Returns the rules of a topic, if it exists. */
  CompletionStage<Optional<TopicSpec>> find(String topic);

  /** Changes the rules of a topic and its dead letters, and returns the new ones. */
  CompletionStage<TopicSpec> alter(String topic, UnaryOperator<TopicSpec> change);

  /** Deletes a topic with its dead letters and subscriptions. Returns whether it has existed. */
  CompletionStage<Boolean> delete(String topic);

  /**
   * Returns whether stored events skip live subscribers by default, as the backend may restrict its
   * readers.
   */
  boolean withholdsLiveEvents(String topic);

  /** Returns the members that have not ended. */
  Set<MemberHost> members();

  /** Ends all that is in progress. It blocks. Idempotent. */
  void close();
}
