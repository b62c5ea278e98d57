/** The commands and options of private telemetry. */
@NullMarked
package io.kaiku.app.telemetry;

import org.jspecify.annotations.NullMarked;
