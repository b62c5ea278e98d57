/**
 * Runs the state machine of shared records in a peer.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.records.actor;

import org.jspecify.annotations.NullMarked;
