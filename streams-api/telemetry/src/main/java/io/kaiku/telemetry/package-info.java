/**
 * Private telemetry: histograms over many peers, in which no party sees a single measurement. Start
 * at {@link io.kaiku.telemetry.TelemetryTask}.
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.telemetry;

import org.jspecify.annotations.NullMarked;
