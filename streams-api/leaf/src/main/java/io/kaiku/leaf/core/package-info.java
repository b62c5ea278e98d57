/**
 * The parts of a leaf that have no socket, clock or thread: its connections as state machines, its
 * outbox, and the limits on what it reads. Pure.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.leaf.core;

import org.jspecify.annotations.NullMarked;
