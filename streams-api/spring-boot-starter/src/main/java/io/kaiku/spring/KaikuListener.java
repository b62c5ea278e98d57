package io.kaiku.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Subscribes a method of a singleton bean to a topic. Its one parameter is the event, or a {@link
 * io.kaiku.streams.bus.Message} of it, and it returns {@code void}. Text attributes may have {@code
 * ${…}} placeholders and {@code #{…}} expressions.
 *
 * <pre>{@code
 * @KaikuListener(topic = "orders", group = "billing")
 * void bill(Order order) { … }
 * }</pre>
 *
 * @see io.kaiku.streams.bus.ConsumerBuilder
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface KaikuListener {
  /**
   * Returns the name of the topic. A placeholder or an expression may list several, each of which
   * gets its own consumer.
   */
  String topic();

  /**
   * Returns the queue group in which one replica handles each event. Without one, every replica
   * does.
   */
  String group() default "";

  /**
   * Returns patterns, of which one must match an event's subject. A placeholder or an expression
   * may list several.
   */
  String[] subjects() default {};

  /** Returns how many calls for different keys may run at a time, up to 4,096. */
  int concurrency() default 1;

  /**
   * Returns the most events in a call, up to 4,096. If it is set, the parameter is a {@code
   * List<T>} or a {@code List<Message<T>>} of the events that are waiting. Otherwise a list is the
   * payload of one event.
   *
   * @see io.kaiku.streams.bus.BatchHandler
   */
  int maxBatch() default 0;

  /**
   * Returns how often the method is called for an event before that is skipped. Later events of its
   * key wait meanwhile.
   */
  int attempts() default 1;

  /**
   * Returns the delay after the first failure, such as {@code 500ms}. It doubles after each further
   * one, up to a minute.
   */
  String backoff() default "1s";

  /**
   * Returns the exceptions that skip an event without a further attempt. Their subclasses count,
   * and so do the causes of an exception. The exceptions of an {@code @Async} method never get
   * here.
   */
  Class<? extends Exception>[] giveUpOn() default {};

  /** Returns the time after which a call is interrupted. By default there is no limit. */
  String timeout() default "";
}
