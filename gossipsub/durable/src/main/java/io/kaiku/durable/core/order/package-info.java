/**
 * The deterministic part of ordered topics: the entries of a log, and the tables and records that
 * follow from them.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.durable.core.order;

import org.jspecify.annotations.NullMarked;
