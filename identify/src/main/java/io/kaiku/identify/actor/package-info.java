/**
 * The modules that run identify, identify/push and ping in a peer.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.identify.actor;

import org.jspecify.annotations.NullMarked;
