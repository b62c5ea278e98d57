/**
 * Transports on Netty; the only module that imports io.netty.channel.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.netty;

import org.jspecify.annotations.NullMarked;
