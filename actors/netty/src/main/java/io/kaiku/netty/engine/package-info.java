/**
 * Platform support: I/O engines, native libraries, and the check of Netty's version.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.netty.engine;
