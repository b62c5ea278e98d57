package io.kaiku.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Makes a method of a singleton bean answer the requests on a subject. Its one parameter is the
 * request, or a {@link io.kaiku.streams.rpc.Request} of it, and it returns the response.
 *
 * @see io.kaiku.streams.rpc.RequestTopic#respond
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface KaikuResponder {
  /**
   * Returns the name of the subject, which may have {@code ${…}} placeholders and {@code #{…}}
   * expressions. These may list several.
   */
  String value();
}
