package io.kaiku.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.springframework.stereotype.Component;

/**
 * Declares a bean that serves RPC interfaces.
 *
 * @see io.kaiku.streams.rpc.ServiceDefinition
 */
@Component
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
public @interface KaikuService {
  /** Returns the interfaces to serve, which the bean must implement. */
  Class<?>[] serves();
}
