package io.kaiku.streams.rpc;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/** Sets the properties of a method of a {@link ServiceDefinition}. It is optional. */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface RpcMethod {
  /**
   * Returns the name on the wire, which must be unique in the service. The default is the method's
   * name.
   */
  String name() default "";

  /**
   * Returns the minor version that has added the method. Calls go only to replicas that have
   * reached it.
   */
  int since() default 0;

  /**
   * Returns whether the call may be repeated at another replica if the first has failed without a
   * response.
   */
  boolean idempotent() default false;
}
