/**
 * The state machines and the wire format of the uplink protocol. They use only {@code
 * kaiku-kernel}, so a client without Pekko can run them.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.uplink.core;

import org.jspecify.annotations.NullMarked;
