/**
 * The port mapping actor and its blocking router client.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.portmap.actor;

import org.jspecify.annotations.NullMarked;
