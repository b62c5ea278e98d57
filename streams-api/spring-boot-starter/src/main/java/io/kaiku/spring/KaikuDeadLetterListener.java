package io.kaiku.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Passes the dead letters of a named subscription to a method of a singleton bean. Its one
 * parameter is a {@link io.kaiku.streams.bus.DeadLetter}, or a {@link io.kaiku.streams.bus.Message}
 * or an {@link io.kaiku.streams.bus.AcknowledgeableMessage} of it, and it returns {@code void}. The
 * attributes may have {@code ${…}} placeholders and {@code #{…}} expressions.
 *
 * <p>Dead letters are stored, and replicas share them. If the method throws, it is called again
 * without a limit. With the message, {@link io.kaiku.streams.bus.DurableTopic#retryDeadLetters} has
 * the event handled again; see {@link KaikuTemplate#durableTopic}. An {@code @Async} method has one
 * unsettled message at a time.
 *
 * @see io.kaiku.streams.bus.DurableTopic#deadLetters(String)
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface KaikuDeadLetterListener {
  /** Returns the name of the durable topic. A placeholder or an expression may list several. */
  String topic();

  /** Returns the name of the subscription that has given up on the events. */
  String subscription();
}
