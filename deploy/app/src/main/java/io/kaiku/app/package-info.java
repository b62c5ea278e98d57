/** The entry point and root command of the {@code kaiku} command line. */
@NullMarked
package io.kaiku.app;

import org.jspecify.annotations.NullMarked;
