/**
 * The gossipsub router and its publish protocol, as a pure state machine.
 *
 * <p><b>Partly API:</b> {@code Score}. All other types are internal.
 */
@NullMarked
package io.kaiku.gossipsub.core;

import org.jspecify.annotations.NullMarked;
