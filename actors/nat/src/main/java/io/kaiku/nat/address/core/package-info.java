/**
 * Detects the external address of each listening port and the type of its NAT.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.address.core;

import org.jspecify.annotations.NullMarked;
