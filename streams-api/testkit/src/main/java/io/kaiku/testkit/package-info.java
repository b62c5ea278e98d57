/**
 * A network of event buses in memory, for the tests of an application. Start at {@link
 * io.kaiku.testkit.TestNetwork}.
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.testkit;

import org.jspecify.annotations.NullMarked;
