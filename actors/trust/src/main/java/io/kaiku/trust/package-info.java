/**
 * The certificates of a peer, the admission of connections by them, and a small CA.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.trust;

import org.jspecify.annotations.NullMarked;
