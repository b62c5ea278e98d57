/**
 * Traces and metrics of what a service publishes, handles, calls and serves.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.streams.observe;

import org.jspecify.annotations.NullMarked;
