/**
 * The metrics and the rate-limited log of a peer. Event counters record the inputs and effects of
 * each state machine, and every rejection, drop and protocol violation. {@link
 * io.kaiku.node.metrics.MetricNames} lists them all.
 *
 * <p><b>Partly API:</b> {@code Counters}, {@code RateLimitedLog}. All other types are internal.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.node.metrics;
