/**
 * A network of event buses in memory, for the tests of an application. Start at {@link
 * io.kaiku.testkit.TestNetwork}.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.testkit;

import org.jspecify.annotations.NullMarked;
