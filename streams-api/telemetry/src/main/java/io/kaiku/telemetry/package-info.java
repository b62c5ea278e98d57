/**
 * Private telemetry: histograms over many peers, in which no party sees a single measurement. Start
 * at {@link io.kaiku.telemetry.TelemetryTask}.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.telemetry;

import org.jspecify.annotations.NullMarked;
