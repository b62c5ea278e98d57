/**
 * Runs and observes real processes for the tests, the labs and the demo.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.harness;

import org.jspecify.annotations.NullMarked;
