/**
 * The results of hole punching. The protocol is in {@code io.kaiku.nat.dcutr}.
 *
 * <p><b>Partly API:</b> {@code DcutrMessage.Offer}, {@code Punch.Command}, {@code Punch.Go}, {@code
 * Punch.Heard}, {@code Punch.Open}, {@code Punch.Path}, {@code Punch.Plan}, {@code Punch.Stop},
 * {@code Upgrades.Attempt}, {@code Upgrades.Begin}, {@code Upgrades.DialKnown}, {@code
 * Upgrades.Event}, {@code Upgrades.Look}, {@code Upgrades.Outcome}, {@code Upgrades.Tell}. All
 * other types are internal.
 */
@NullMarked
package io.kaiku.reach.dcutr;

import org.jspecify.annotations.NullMarked;
