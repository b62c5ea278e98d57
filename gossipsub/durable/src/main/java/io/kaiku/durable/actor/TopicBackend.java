package io.kaiku.durable.actor;

import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.manage.Inspection;
import io.kaiku.durable.core.manage.Intervention;
import io.kaiku.durable.core.manage.TopicReport;
import io.kaiku.durable.core.rpc.InterventionState;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.List;
import java.util.concurrent.CompletionStage;

/**
 * Where durable topics are stored: at keepers, or on Kafka. It is thread-safe, and no method
 * blocks. Failures are {@link DurableFailure}s, and the callbacks of stages must not block.
 */
public interface TopicBackend {

  /** Returns this peer's publisher of a topic. */
  Publisher publisher(String topic, PubSub pubSub);

  /** Joins a named subscription. */
  MemberHost join(
      String topic,
      SubscriptionMember.Options options,
      MemberHost.Application application,
      MemberHost.Environment environment);

  /** Starts a replay, which ends after the present events unless it follows the topic. */
  Reader replay(String topic, StartPoint start, boolean follows);

  /** Creates, resets or deletes a subscription. */
  CompletionStage<?> change(String topic, SubscriptionChange.Request request);

  /** Skips an event or retries dead letters. */
  CompletionStage<List<InterventionState>> intervene(String topic, Intervention.Request request);

  /** Asks for the status of a topic and its subscriptions. */
  CompletionStage<? extends TopicReport> inspect(String topic, Inspection.Request request);

  /** Stores this peer's events, and then passes them to the live subscribers. Thread-safe. */
  @FunctionalInterface
  interface Publisher {
    /**
     * Publishes an event, whose size the caller has checked.
     *
     * @param maxBlockMs how long to wait while too many events have no result; if negative, the
     *     caller must limit the number of such events
     */
    void publish(Batch.Entry entry, long maxBlockMs, Outcome outcome);
  }

  /** A publisher that can store a run of events in one step. */
  interface RunPublisher extends Publisher {
    /**
     * Returns whether the topic is known to have one site. Each site of a replicated topic has its
     * own IDs, so one could repeat the beginning of a run whose end another then skips.
     */
    boolean takesRuns();

    /** Returns how many of the first events fit into a run, which is at least one. */
    int runLengthOf(List<Batch.Entry> entries);

    /**
     * Publishes a run. No event is stored without those before it, and their IDs are remembered for
     * the same time. It never blocks, so the caller must limit the events without a result.
     */
    void publishRun(List<Batch.Entry> entries, List<? extends Outcome> outcomes);
  }

  /**
   * Receives the result of an event, on a thread that it shares with other events. It must not
   * block.
   */
  interface Outcome {
    /** Receives the stream of the event, and its index among the events of a receipt. */
    void onStored(StreamId stream, int index, Receipt receipt);

    void onFailed(DurableFailure failure);

    /** Returns whether the event must be refused unless its topic is a table. */
    default boolean needsTable() {
      return false;
    }
  }

  /** A replay that one thread reads at its own pace. */
  interface Reader {
    /**
     * Waits for the next output. {@link Replay.Completed} and {@link Replay.Failed} are the last.
     */
    Replay.Event take() throws InterruptedException;

    /** Ends the replay, and a waiting {@link #take}. Thread-safe. */
    void close();
  }
}
