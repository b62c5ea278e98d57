/**
 * What all clients of a durable topic share: their view of its keepers, and their requests.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.durable.core.client;

import org.jspecify.annotations.NullMarked;
