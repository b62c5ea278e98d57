/**
 * The settings of transports, as records that cannot be constructed wrong.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.netty.config;
