/** The {@code kaiku sim} command, which simulates large networks in virtual time. */
@NullMarked
package io.kaiku.lab.sim;

import org.jspecify.annotations.NullMarked;
