/** The {@code kaiku bridge} command. */
@NullMarked
package io.kaiku.app.bridge;

import org.jspecify.annotations.NullMarked;
