/**
 * The two directions of a substream as a Reactive Streams publisher and subscriber.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.netty.substream;
