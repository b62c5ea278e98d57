package io.kaiku.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Makes a method of a singleton bean a consumer of a named subscription, which also receives the
 * events that were published while the application was down. The method is declared like a {@link
 * KaikuListener}, and text attributes may have {@code ${…}} placeholders and {@code #{…}}
 * expressions.
 *
 * <pre>{@code
 * @KaikuDurableListener(topic = "orders", subscription = "billing")
 * void bill(Order order) { … }
 * }</pre>
 *
 * <p>If the method throws, it is called again until it succeeds, while the later events of its key
 * wait. With {@link #attempts} or {@link #giveUpOn}, the event goes to the {@link
 * KaikuDeadLetterListener} instead. A crash can repeat events, so the method should be idempotent,
 * or use {@link #exactlyOnce}.
 *
 * <p>A method that takes an {@link io.kaiku.streams.bus.AcknowledgeableMessage} settles it itself,
 * on any thread and also after it has returned. It may be {@code @Async}. It cannot be
 * {@code @Transactional}, because the acknowledgement would precede the commit.
 *
 * @see io.kaiku.streams.bus.DurableConsumerBuilder
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface KaikuDurableListener {
  /**
   * Returns the name of the durable topic. A placeholder or an expression may list several, each of
   * which gets its own consumer.
   */
  String topic();

  /**
   * Returns the name of the subscription. Replicas share its events, and only one method of an
   * application can have it.
   */
  String subscription();

  /**
   * Returns where a new subscription starts: {@code beginning}, {@code now}, an age such as {@code
   * 2h}, or a time such as {@code 2030-01-31T12:00:00Z}.
   */
  String start() default "beginning";

  /**
   * Returns patterns, of which one must match an event's subject. A later release can add to them;
   * see {@link io.kaiku.streams.bus.DurableConsumerBuilder#subject}.
   */
  String[] subjects() default {};

  /**
   * Returns the sites whose events a subscription of a replicated topic handles: {@code all},
   * {@code own} or the name of a site. A new subscription of such a topic needs them.
   *
   * @see io.kaiku.streams.bus.Origins
   */
  String origins() default "";

  /** Returns how many calls for different keys may run at a time, up to 4,096. */
  int concurrency() default 1;

  /** Returns the most events in a call, like {@link KaikuListener#maxBatch}. */
  int maxBatch() default 0;

  /**
   * Returns how many {@link io.kaiku.streams.bus.AcknowledgeableMessage}s may be unsettled at a
   * time, up to 4,096. The default of 0 means 256, or the concurrency if that is higher. For an
   * {@code @Async} method it means the concurrency, because the timeout of a message also runs
   * while that waits in the executor.
   */
  int maxUnacknowledged() default 0;

  /**
   * Returns how often the method is called for an event before that becomes a dead letter. The
   * default never gives up.
   */
  int attempts() default Integer.MAX_VALUE;

  /**
   * Returns the delay after the first failure, such as {@code 500ms}. It doubles after each further
   * one, up to a minute, or up to 15 s if the attempts are unlimited.
   */
  String backoff() default "1s";

  /**
   * Returns the exceptions that make an event a dead letter without a further attempt. Their
   * subclasses count, and so do the causes of an exception. The exceptions of an {@code @Async}
   * method never get here, so it must catch them and settle its message.
   */
  Class<? extends Exception>[] giveUpOn() default {};

  /** Returns the time after which a call is interrupted, and in which a message must be settled. */
  String timeout() default "30s";

  /**
   * Returns whether the method runs in a Spring transaction that also records the event, so that
   * its changes to the database happen exactly once. That needs {@code spring-jdbc} and PostgreSQL,
   * and excludes batches and explicit acknowledgement.
   *
   * @see io.kaiku.streams.bus.JdbcPositions
   */
  boolean exactlyOnce() default false;
}
