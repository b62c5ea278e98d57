/**
 * The URL of a SOCKS5 proxy.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.kernel.proxy;

import org.jspecify.annotations.NullMarked;
