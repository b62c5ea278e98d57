/**
 * The policy of a network, and the authorizer that applies it together with access lists.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.kernel.access;

import org.jspecify.annotations.NullMarked;
