/**
 * A network of event buses in memory, for the tests of an application. Start at {@link
 * io.kaiku.testkit.TestNetwork}.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.testkit;

import org.jspecify.annotations.NullMarked;
