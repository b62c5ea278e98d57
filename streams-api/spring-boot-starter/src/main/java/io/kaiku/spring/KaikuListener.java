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

  /** Returns how many events with different keys may be handled at a time. */
  int concurrency() default 1;
}
