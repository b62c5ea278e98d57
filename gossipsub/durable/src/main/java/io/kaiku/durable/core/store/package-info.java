/**
 * The contract between a keeper and the storage engine below it.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.durable.core.store;

import org.jspecify.annotations.NullMarked;
