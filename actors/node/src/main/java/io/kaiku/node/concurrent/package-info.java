/**
 * Clocks, timers and the lock-free serialization of tasks.
 *
 * <p><b>Partly API:</b> {@code AnchoredClock}. All other types are internal.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.node.concurrent;
