/**
 * The messages of durable topics, the values that keepers replicate, and their encoding.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.durable.core.rpc;

import org.jspecify.annotations.NullMarked;
