/**
 * Calls on substreams: the serving side, the calling side and the channels between them. Each call
 * blocks a virtual thread.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.services.call;

import org.jspecify.annotations.NullMarked;
