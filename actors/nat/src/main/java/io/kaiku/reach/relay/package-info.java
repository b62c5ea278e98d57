/**
 * The statistics of a circuit relay. The protocol is in {@code io.kaiku.nat.relay}.
 *
 * <p><b>Partly API:</b> {@code RelayService.Load}. All other types are internal.
 */
@NullMarked
package io.kaiku.reach.relay;

import org.jspecify.annotations.NullMarked;
