package io.kaiku.durable.actor;

import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.keeper.TaggedEvent;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.postgres.PostgresStore;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.text.Printable;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Tools;
import java.util.List;
import java.util.Locale;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs and counts what the operator of a keeper should know. */
final class KeeperLog {
  /** Named after {@code KeeperActor}, because logging configurations refer to that name. */
  private static final Logger LOG = LoggerFactory.getLogger(KeeperActor.class);

  private final LogThrottle fullLog = new LogThrottle();

  void report(TaggedEvent tagged, ProtocolContext context) {
    Tools tools = context.tools();
    String topic = tagged.topic();
    switch (tagged.event()) {
      case KeeperEvent.Damaged(StreamId stream) -> {
        boolean isOrdered = LogStream.of(stream) != null;
        tools.counters().count("store.damaged");
        tools
            .log()
            .warn(
                "store.damaged",
                isOrdered ? context.localPeer() : stream.author(),
                () ->
                    "stored events of topic "
                        + topic
                        + (isOrdered ? "" : " from " + stream.author())
                        + " are damaged, and are fetched again if another keeper has them; check"
                        + " the disk, unless the keeper was killed while it wrote them");
      }
      case KeeperEvent.Full(String cause) -> {
        tools.counters().count("store.full");
        if (fullLog.record(1, KeeperActor.monotonicMs()) > 0) {
          LOG.error("{} refuses new events: {}", subjectOf(topic), cause);
        }
      }
      case KeeperEvent.Failed(String cause) -> {} // The supervisor of the store reports it.
      case KeeperEvent.Rejected(PeerId from, Refusal refusal) -> {
        tools
            .counters()
            .count("batch.refused." + refusal.general().name().toLowerCase(Locale.ROOT));
        Supplier<String> text =
            () -> "the keeper of topic " + topic + " refuses a batch, because " + refusal.text();
        if (refusal == Refusal.FORK) {
          tools.log().warn("batch.forked", from, text);
        } else {
          tools.log().note("batch.refused", from, text);
        }
      }
      case KeeperEvent.Warning(String text) -> LOG.warn("{}: {}", subjectOf(topic), text);
      case KeeperEvent.Loss(String text) -> LOG.error("{}: {}", subjectOf(topic), text);
      case KeeperEvent.Notice(String text) -> LOG.info("{}: {}", subjectOf(topic), text);
      case KeeperEvent.Changed() -> {}
    }
  }

  private static String subjectOf(String topic) {
    return topic.equals(Envelope.GROUP)
        ? "this keeper"
        : "the keeper of topic " + Printable.replaceControls(topic, '?');
  }

  static void reportDamagedState(EventStore store) {
    for (String topic : List.copyOf(store.topics())) {
      store
          .topic(topic)
          .damagedState()
          .ifPresent(
              place ->
                  LOG.warn(
                      "the state of {} in {} was damaged or incomplete, and only its intact part is"
                          + " kept. Unless another keeper has the rest, subscriptions may repeat"
                          + " events or be missing; if the keeper has not crashed, check the disk",
                      topic.equals(Envelope.GROUP) ? "the catalogue" : "topic " + topic,
                      place));
    }
  }

  static void reportRollback(String topic, Tools tools) {
    tools.counters().count("store.damaged");
    LOG.error(
        "the reopened store lacks acknowledged events of topic {}, which are lost unless another"
            + " keeper has them; let the store fail over only to a synchronous standby",
        topic);
  }

  static void reportLostStore(String topic, PeerId keeper, Tools tools) {
    tools.counters().count("store.damaged");
    tools
        .log()
        .warn(
            "store.damaged",
            keeper,
            () ->
                "the only keeper of topic "
                    + topic
                    + ", "
                    + keeper
                    + ", has returned with another store, which lacks the acknowledged events;"
                    + " mount its former volume, or restore a backup");
  }

  static void warnIfServerIsShared(EventStore store) {
    if (store instanceof PostgresStore database && database.sharesServer()) {
      LOG.warn(
          "another keeper uses the same PostgreSQL server. If both keep one topic, they count as"
              + " two copies but are lost together; give each a server of its own");
    }
  }
}
