/**
 * TLS 1.3 over any pipe, with the engine of Java.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.netty.tls;
