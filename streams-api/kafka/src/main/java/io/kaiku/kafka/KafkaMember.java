package io.kaiku.kafka;

import io.kaiku.consumer.HandlerRunner;
import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.MemberHost;
import io.kaiku.durable.core.consume.MemberEvent;
import io.kaiku.durable.core.consume.MemberJob;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.kafka.core.PartitionDispatcher;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.queue.KeyedQueue;
import io.kaiku.node.metrics.LogThrottle;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.apache.kafka.common.KafkaException;

/**
 * The thread of one member of a subscription on Kafka. It opens the subscription, and runs one
 * {@link MemberSession} after the other until the member ends. The queue survives across sessions,
 * so a handler call from an earlier session still blocks the later events of its key.
 */
final class KafkaMember {
  private static final long PAUSE_MS = 1_000;

  final TopicAdmin admin;
  final SubscriptionMember.Options options;
  final MemberHost host;
  final MemberName name;
  final PartitionDispatcher dispatcher;
  final HandlerRunner<MemberJob> runner;

  private final String topic;
  private final String dataCentre;
  private final LogThrottle waitingLog = new LogThrottle();

  /** Whether it has opened its subscription, which it must not create again after a deletion. */
  private boolean isReady;

  KafkaMember(
      TopicAdmin admin,
      String topic,
      SubscriptionMember.Options options,
      MemberHost host,
      PeerId self,
      String dataCentre) {
    this.admin = admin;
    this.topic = topic;
    this.options = options;
    this.host = host;
    this.dataCentre = dataCentre;
    this.name =
        new MemberName(self, host.tools().random().nextLong(1, Long.MAX_VALUE), options.role());
    this.dispatcher =
        new PartitionDispatcher(
            topic,
            options.policy(),
            host.trialLock(),
            host.memory(),
            nowMs -> System.currentTimeMillis());
    this.runner = host.run(dispatcher.queue(), () -> {});
  }

  void run() {
    try {
      while (!host.hasEnded() && !host.isStopping()) {
        runSession();
      }
      host.onEvent(new MemberEvent.Stopped());
    } catch (RuntimeException | Error e) {
      if (!host.hasEnded()) {
        host.onEvent(new MemberEvent.Failed(e.toString(), false));
      }
    } finally {
      host.onInterrupted();
    }
  }

  private void runSession() {
    try {
      TopicInfo info = admin.require(topic);
      try (var log = new ControlLog(admin, topic)) {
        var subscription = new KafkaSubscription(admin, log, info, options.name());
        if (!isReady) {
          subscription.join(options.subjects(), options.start());
        }
        try (var session = new MemberSession(this, subscription)) {
          isReady = true;
          session.run();
        }
      }
    } catch (KafkaException | DurableFailure e) {
      DurableFailure failure = admin.cluster.translate(e, DurableFailure.Kind.UNAVAILABLE);
      if (host.hasEnded()) {
        return;
      } else if (failure.isDenied() || (failure.isRefused() && e instanceof DurableFailure)) {
        host.onEvent(
            new MemberEvent.Failed(String.valueOf(failure.getMessage()), failure.isDenied()));
      } else {
        onOutage(failure);
        admin.cluster.pause(PAUSE_MS);
      }
    }
  }

  void onOutage(RuntimeException cause) {
    DurableFailure failure = admin.cluster.translate(cause, DurableFailure.Kind.UNAVAILABLE);
    host.warn(waitingLog, "waits, because " + failure.getMessage());
  }

  long nowMs() {
    return host.tools().clock().nowMs();
  }

  /** Uses the dispatcher, and starts the tasks that this makes possible. */
  <R> R update(Function<PartitionDispatcher, R> change) {
    List<R> result = new ArrayList<>(1);
    runner.update(() -> result.add(change.apply(dispatcher)));
    return result.getFirst();
  }

  SubscriptionDetails.Load load() {
    KeyedQueue<MemberJob> queue = dispatcher.queue();
    return runner.read(
        () ->
            new SubscriptionDetails.Load(
                dataCentre,
                options.policy().concurrency(),
                queue.running(),
                queue.size() - queue.running(),
                !host.isStopping() && queue.isStuck(nowMs())));
  }
}
