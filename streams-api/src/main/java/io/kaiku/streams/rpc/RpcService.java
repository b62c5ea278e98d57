package io.kaiku.streams.rpc;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/** Gives the interface of a {@link ServiceDefinition} a name and a version. It is optional. */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
public @interface RpcService {
  /**
   * Returns the name under which the service is found. The default is the interface's simple name.
   */
  String name() default "";

  /**
   * Returns the major version. Raise it for an incompatible change: a caller finds only servers
   * with its own.
   */
  int major() default 1;
}
