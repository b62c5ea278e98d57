/**
 * Shared records: values in the DHT that several peers write. Start at {@link
 * io.kaiku.records.Records}.
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.records;

import org.jspecify.annotations.NullMarked;
