package io.kaiku.durable.actor;

import io.kaiku.durable.core.client.Intervention;
import io.kaiku.durable.core.client.KafkaReport;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.SubscriptionMember;
import io.kaiku.durable.core.rpc.InterventionState;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.UnaryOperator;

/** The service that the optional artifact {@code kaiku-kafka} provides. */
public interface KafkaProvider {

  /**
   * Returns the clients of a peer, which connect when they are first used. It blocks, and throws if
   * the properties of a cluster are unusable.
   */
  Clients open(Map<String, KafkaSettings> topics, PeerId self, String dataCentre);

  /**
   * The Kafka clients of one peer. Unless a method says otherwise, it also accepts the name of a
   * dead-letter topic. The rules of {@link TopicBackend} apply.
   */
  interface Clients {

    /**
     * Sends an event behind the earlier ones of its topic. The caller limits the number of events
     * in flight.
     */
    void send(String topic, Batch.Entry event, TopicBackend.Outcome outcome);

    /** Runs a member until its host has ended. */
    void join(String topic, SubscriptionMember.Options options, MemberHost host);

    TopicBackend.Reader replay(String topic, StartPoint start, boolean follows);

    CompletionStage<?> change(String topic, SubscriptionChange.Request request);

    CompletionStage<List<InterventionState>> intervene(String topic, Intervention.Request request);

    CompletionStage<KafkaReport> inspect(String topic);

    /** Creates a topic with its dead letters unless it exists, and returns its actual rules. */
    CompletionStage<TopicSpec> declare(String topic, TopicSpec spec);

    /** Returns the rules of a topic, if it exists. */
    CompletionStage<Optional<TopicSpec>> find(String topic);

    /** Changes the rules of a topic and its dead letters, and returns the new ones. */
    CompletionStage<TopicSpec> alter(String topic, UnaryOperator<TopicSpec> change);

    /** Deletes a topic with its dead letters and subscriptions. Returns whether it has existed. */
    CompletionStage<Boolean> delete(String topic);

    /** Ends all that is in progress. It blocks. Idempotent. */
    void close();
  }
}
