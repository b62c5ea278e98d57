/**
 * Dialing: address ranking, concurrency limits, timeouts and back-off.
 *
 * <p><b>Partly API:</b> {@code DialConfig}, {@code DialPlan.Step}, {@code DialPolicy}. All other
 * types are internal.
 */
@NullMarked
package io.kaiku.swarm.dial;

import org.jspecify.annotations.NullMarked;
