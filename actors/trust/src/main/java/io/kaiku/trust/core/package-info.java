/**
 * Verifies credentials and signed policies, and spreads them through the network.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.trust.core;

import org.jspecify.annotations.NullMarked;
