/**
 * The Spring Boot starter: {@link io.kaiku.spring.KaikuListener}, {@link
 * io.kaiku.spring.KaikuDurableListener}, {@link io.kaiku.spring.KaikuResponder}, {@link
 * io.kaiku.spring.KaikuService} and {@link io.kaiku.spring.KaikuTemplate}.
 *
 * <p><b>Partly API:</b> {@code CodecResolver}, {@code EventBusCustomizer}, {@code
 * KaikuAutoConfiguration}, {@code KaikuDeadLetterListener}, {@code KaikuDurableListener}, {@code
 * KaikuEntityFactory}, {@code KaikuLeader}, {@code KaikuListener}, {@code KaikuOutbox}, {@code
 * KaikuResponder}, {@code KaikuService}, {@code KaikuTemplate}, {@code KaikuTimerListener}. All
 * other types are internal.
 */
@NullMarked
package io.kaiku.spring;

import org.jspecify.annotations.NullMarked;
