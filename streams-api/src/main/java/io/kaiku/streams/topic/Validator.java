package io.kaiku.streams.topic;

import java.util.concurrent.CompletionStage;

/**
 * Judges the messages of a topic before they are delivered and forwarded; their signatures hold
 * already.
 */
@FunctionalInterface
public interface Validator {
  /**
   * Judges one message, on a virtual thread, so it may block; several are judged at a time. A
   * failure counts as {@link Verdict#IGNORE}; a verdict that takes more than 30 s comes too late.
   *
   * <p>The messages of one author are delivered and forwarded in arrival order, so a slow
   * validation delays the later messages of that author. It times out early if those messages fill
   * the validation queue ({@code max-pending}). Messages that time out, or find the queue full, are
   * reported as {@link Received.Missed}.
   */
  CompletionStage<Verdict> judge(TopicMessage message);
}
