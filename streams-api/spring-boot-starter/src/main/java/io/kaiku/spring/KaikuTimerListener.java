package io.kaiku.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Makes a method of a singleton bean handle {@linkplain io.kaiku.streams.bus.Timers timers}. Its
 * one parameter is the value, or a {@link io.kaiku.streams.bus.Scheduled} of it. A {@link
 * io.kaiku.streams.bus.TopicDefinition#table} bean declares the table.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface KaikuTimerListener {
  /** Returns the name of the table, which may have a placeholder or an expression. */
  String value();
}
