/**
 * The NATS client protocol as pure code: its parser, its frames, and the machines of a connection
 * and of pull requests.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nats.core;

import org.jspecify.annotations.NullMarked;
