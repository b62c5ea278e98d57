package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The result of a {@link CatalogueRequest}.
 *
 * @param text the cause and the remedy, or the progress
 * @param topics for a peer that is not a manager, each access list names at most that peer. If a
 *     topic is not found, this is the entry that the keepers' defaults would give it.
 */
public record CatalogueReply(
    Outcome outcome, String text, List<TopicEntry> topics, @Nullable GroupStatus group) {
  /** The most topics in a reply. */
  public static final int MAX_TOPICS = 256;

  /** How a request has ended. The names of the constants are part of the wire format. */
  public enum Outcome {
    DONE,
    /** A conversion is under way, and continues without the client. */
    IN_PROGRESS,
    /** The request cannot be decided now, and should be repeated, possibly at another keeper. */
    UNAVAILABLE,
    NOT_FOUND,
    /** The name belongs to a topic that has publisher order, and so is not in the catalogue. */
    UNORDERED,
    /** Another change has come first. */
    CONFLICT,
    DENIED,
    /** The request cannot be carried out as it is. */
    REFUSED
  }

  public static CatalogueReply of(Outcome outcome, String text) {
    return new CatalogueReply(outcome, text, List.of(), null);
  }

  public static CatalogueReply done(List<TopicEntry> topics) {
    return new CatalogueReply(Outcome.DONE, "", topics, null);
  }

  Wire.CatalogueReply toWire() {
    var wire =
        Wire.CatalogueReply.newBuilder()
            .setOutcome(outcome.name())
            .setText(ValueEncoder.problem(text));
    topics.forEach(topic -> wire.addTopics(topic.toWire()));
    ValueEncoder.setOptional(group, GroupStatus::toWire, wire::setGroup);
    return wire.build();
  }

  static CatalogueReply fromWire(Wire.CatalogueReply wire) throws MalformedException {
    return new CatalogueReply(
        ValueDecoder.constant(Outcome.class, wire.getOutcome()).orElse(Outcome.REFUSED),
        wire.getText(),
        ValueDecoder.each(wire.getTopicsList(), TopicEntry::fromWire),
        wire.hasGroup() ? GroupStatus.fromWire(wire.getGroup()) : null);
  }
}
