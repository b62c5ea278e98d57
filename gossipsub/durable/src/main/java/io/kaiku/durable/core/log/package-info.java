/**
 * An event store of append-only segment files. Start with {@link
 * io.kaiku.durable.core.log.LogStore}.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.durable.core.log;

import org.jspecify.annotations.NullMarked;
