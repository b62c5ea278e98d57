package io.kaiku.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a method of a singleton bean in one replica at a time, as the {@linkplain
 * io.kaiku.streams.cluster.Term.Work work} of a leader. It takes a {@link
 * io.kaiku.streams.cluster.Term} or nothing, and is interrupted when the term ends. Text attributes
 * may have {@code ${…}} placeholders and {@code #{…}} expressions.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface KaikuLeader {
  /** Returns the name of the leadership. */
  String value();

  /**
   * Returns the site whose keepers decide; see {@link io.kaiku.streams.cluster.Scope#decidedIn}.
   */
  String decidedIn() default "";

  /** Returns whether each site has its own; see {@link io.kaiku.streams.cluster.Scope#eachSite}. */
  boolean eachSite() default false;
}
