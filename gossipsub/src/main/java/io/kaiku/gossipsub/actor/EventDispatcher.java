package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.GossipsubCommand;
import io.kaiku.gossipsub.core.GossipsubEvent.Delivered;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.ordering.OrderingEvent.Deliver;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.DeviceEvents;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.Tools;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes the events and gaps of event streams to the local subscribers, through the topic's
 * validator if it has one. It outlives the router, so a restart loses no event that has been put in
 * order. Thread-safe.
 */
final class EventDispatcher {

  private static final Logger LOG = LoggerFactory.getLogger(PubSub.class);

  /** How long a closing peer waits for its validators. */
  private static final long DRAIN_MS = 2_000;

  private final PubSub pubSub;
  private final Tools tools;
  private final LogThrottle lossLog = new LogThrottle();
  private final LogThrottle failureLog = new LogThrottle();

  EventDispatcher(PubSub pubSub, Tools tools) {
    this.pubSub = pubSub;
    this.tools = tools;
  }

  void deliver(Deliver events, boolean local) {
    GossipMessage message = events.batch().message();
    TopicTable.Entry entry = pubSub.topics.get(message.topic());
    EventValidation validation = local ? null : entry.eventValidation;
    if (validation == null) {
      dispatch(entry, events, local);
    } else {
      validation.add(events);
    }
    PubSub.Tracer tracer = pubSub.tracer;
    if (tracer != null
        && message.isTraced()
        && !events.repeated()
        && pubSub.mayTrace(message.topic())) {
      tracer.onDelivered(
          new Delivered(message.id(MessageIdFunction.ORIGIN), message, events.from()));
    }
  }

  /** Reports events that could not be recovered. */
  void missed(StreamId stream, long count) {
    long total = lossLog.record(count, tools.clock().nowMs());
    if (total > 0) {
      LOG.atWarn()
          .addKeyValue("topic", stream.topic())
          .log(
              "{} events could not be recovered since the last warning, the latest from {} in topic"
                  + " {}: no reachable peer has them; after a long outage, raise retention and"
                  + " cache-bytes in kaiku.gossipsub.ordering at the publishers",
              total,
              stream.author(),
              stream.topic());
    }
    EventValidation validation = pubSub.topics.get(stream.topic()).eventValidation;
    if (validation == null) {
      dispatchGap(stream.topic(), count);
    } else {
      validation.addGap(stream.author(), count);
    }
  }

  /** Creates the validation stage of a topic. */
  EventValidation newValidation(String topic, PubSub.TopicValidator validator) {
    return new EventValidation(
        validator,
        pubSub.settings().maxConcurrentValidations(),
        tools,
        pubSub.executor,
        new Outcomes(topic));
  }

  /** Waits briefly for the validators, and then discards and logs what is left. Never fails. */
  CompletionStage<Void> drain() {
    CompletableFuture<Void> idle =
        CompletableFuture.allOf(
            validations().values().stream()
                .map(validation -> validation.whenIdle().toCompletableFuture())
                .toArray(CompletableFuture[]::new));
    return idle.completeOnTimeout(null, DRAIN_MS, TimeUnit.MILLISECONDS).thenRun(this::abandon);
  }

  /** Discards and logs the events that await validation. */
  void abandon() {
    validations()
        .forEach(
            (topic, validation) -> {
              long count = validation.abandon();
              if (count > 0 && !pubSub.topics.get(topic).sinks.isEmpty()) {
                tools.counters().count("close.undelivered", count);
                RouterMetrics.logDroppedAtClose(topic, count);
              }
            });
  }

  private Map<String, EventValidation> validations() {
    Map<String, EventValidation> all = new HashMap<>();
    for (String topic : pubSub.topics.names()) {
      EventValidation validation = pubSub.topics.get(topic).eventValidation;
      if (validation != null) {
        all.put(topic, validation);
      }
    }
    return all;
  }

  /** The router has checked only the author of the batch, which may be an uplink server. */
  private Deliver withoutUnlistedDevices(TopicTable.Entry entry, Deliver events) {
    TopicConfig config = entry.config;
    Set<PeerId> listed = config == null ? null : config.access().publishers();
    if (listed == null) {
      return events;
    }
    var included = new BitSet();
    for (int index = events.next(0); index >= 0; index = events.next(index + 1)) {
      included.set(
          index,
          !DeviceEvents.isOfUnlisted(
              events.batch().stream().topic(), events.batch().entry(index), listed));
    }
    if (included.cardinality() == events.count()) {
      return events;
    }
    tools
        .log()
        .warn(
            "device.unlisted",
            events.batch().stream().author(),
            () ->
                "this uplink server has carried an event of a device that is not among the"
                    + " publishers of topic "
                    + events.batch().stream().topic()
                    + "; give it the same list");
    return new Deliver(events.batch(), events.cached(), included, events.from(), events.repeated());
  }

  private void dispatch(TopicTable.Entry entry, Deliver received, boolean local) {
    Deliver events = withoutUnlistedDevices(entry, received);
    if (events.count() == 0) {
      return;
    }
    long nowMs = tools.clock().nowMs();
    long missed = 0;
    for (PubSub.Sink sink : entry.sinks) {
      if (!events.repeated() || sink.ignoresPlainMessages()) {
        missed += sink.deliver(events, local, nowMs);
      }
    }
    pubSub.recordMissed(events.batch().stream().topic(), missed);
  }

  private void dispatchGap(String topic, long count) {
    for (PubSub.Sink sink : pubSub.topics.get(topic).sinks) {
      sink.missed(count);
      pubSub.recordMissed(topic, count);
    }
  }

  private final class Outcomes implements EventValidation.Output {

    private final String topic;

    Outcomes(String topic) {
      this.topic = topic;
    }

    @Override
    public void accepted(Deliver events) {
      dispatch(pubSub.topics.get(topic), events, false);
    }

    @Override
    public void missed(long count) {
      dispatchGap(topic, count);
    }

    @Override
    public void rejected(PeerId author) {
      pubSub.execute(new GossipsubCommand.RejectEvent(topic, author), () -> {});
    }

    @Override
    public void batchAccepted(Batch batch) {
      pubSub.execute(new GossipsubCommand.AcceptBatch(batch), () -> {});
    }

    @Override
    public void batchRejected(Batch batch) {
      pubSub.execute(new GossipsubCommand.RejectBatch(batch), () -> {});
    }

    @Override
    public void ignored() {
      tools.counters().count("refused.ignored");
    }

    @Override
    public void failed(@Nullable Throwable failure) {
      tools.counters().count("validator.failed");
      long count = failureLog.record(1, tools.clock().nowMs());
      if (count > 0) {
        LOG.warn(
            "the validator of {} failed for {} messages, which are ignored; the last failure"
                + " follows",
            topic,
            count,
            failure);
      }
    }

    @Override
    public void timedOut(boolean isEvent) {
      tools.counters().count("validator.late");
      if (isEvent) { // The router counts a plain message.
        tools.counters().count("refused.verdict_late");
      }
    }
  }
}
