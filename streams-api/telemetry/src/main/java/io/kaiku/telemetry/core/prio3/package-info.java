/**
 * Prio3Histogram of draft-irtf-cfrg-vdaf-20, whose wire version is 18. Pure.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.telemetry.core.prio3;

import org.jspecify.annotations.NullMarked;
