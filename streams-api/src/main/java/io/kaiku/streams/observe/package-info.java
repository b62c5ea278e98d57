/**
 * Traces and metrics of what a service publishes, handles, calls and serves.
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.streams.observe;

import org.jspecify.annotations.NullMarked;
