/**
 * The results of hole punching. The protocol is in {@code io.kaiku.nat.dcutr}.
 *
 * <p><b>Partly API:</b> {@code Upgrades.Attempt}, {@code Upgrades.Outcome}. All other types are
 * internal.
 */
@NullMarked
package io.kaiku.reach.dcutr;

import org.jspecify.annotations.NullMarked;
