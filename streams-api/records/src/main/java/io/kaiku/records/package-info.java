/**
 * Shared records: values in the DHT that several peers write. Start at {@link
 * io.kaiku.records.Records}.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.records;

import org.jspecify.annotations.NullMarked;
