/**
 * Peers that were found by other ways than peer exchange, and which of them to dial.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.discovery.core;

import org.jspecify.annotations.NullMarked;
