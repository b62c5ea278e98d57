package io.kaiku.streams.topic;

import java.util.concurrent.CompletionStage;

/**
 * An application-level message validator (gossipsub v1.1, "Extended Validators"). It runs after the
 * author has been authenticated, and before a message is delivered. A plain message is forwarded
 * only if it is accepted. An event that an {@code EventTopic} has published in an event stream
 * cannot be removed from that stream. It is passed on once it or a later event is accepted, so each
 * service must run the validator itself. A stored event that it does not accept becomes a dead
 * letter, and is unreadable in a replay.
 *
 * @see TopicRules#withValidator
 */
@FunctionalInterface
public interface Validator {
  /**
   * Validates a message. It is called concurrently on virtual threads, and may block. An exception
   * or a failed stage counts as {@link Verdict#IGNORE}. Validation times out after 30 seconds.
   *
   * <p>The messages of one author are delivered and forwarded in arrival order, so a slow
   * validation delays the later messages of that author. It times out early if those messages fill
   * the validation queue ({@code max-pending}). Messages that time out, or find the queue full, are
   * reported as {@link Received.Missed}.
   */
  CompletionStage<Verdict> judge(TopicMessage message);
}
