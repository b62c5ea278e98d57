/**
 * The contract of protocol machines: what can happen to them, and what they can ask for.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.kernel.machine;

import org.jspecify.annotations.NullMarked;
