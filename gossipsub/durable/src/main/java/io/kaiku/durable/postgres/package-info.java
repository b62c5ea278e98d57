/**
 * An event store in a PostgreSQL database.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.durable.postgres;

import org.jspecify.annotations.NullMarked;
