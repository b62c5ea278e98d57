package io.kaiku.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Serves an RPC interface {@linkplain io.kaiku.streams.rpc.ServiceDefinition#serveByKey by key}.
 * The method of a singleton bean takes the key and optionally a {@link
 * io.kaiku.streams.cluster.Term}, and returns that interface. Text attributes may have placeholders
 * and expressions.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface KaikuEntityFactory {
  /** Returns the time without a call after which an entity is closed. */
  String idleTimeout() default "2m";

  /**
   * Returns the site whose keepers decide; see {@link io.kaiku.streams.cluster.Scope#decidedIn}.
   */
  String decidedIn() default "";

  /** Returns whether each site has its own; see {@link io.kaiku.streams.cluster.Scope#eachSite}. */
  boolean eachSite() default false;
}
