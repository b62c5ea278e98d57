/**
 * The PostgreSQL tables behind exactly-once effects and the outbox. They need no driver to compile.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.streams.internal.jdbc;

import org.jspecify.annotations.NullMarked;
