/**
 * The Spring Boot starter: {@link io.kaiku.spring.KaikuListener}, {@link
 * io.kaiku.spring.KaikuResponder}, {@link io.kaiku.spring.KaikuService} and {@link
 * io.kaiku.spring.KaikuTemplate}.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.spring;

import org.jspecify.annotations.NullMarked;
