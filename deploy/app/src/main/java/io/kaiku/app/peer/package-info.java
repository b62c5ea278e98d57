/** The peer that a command runs: its options, start and shutdown. */
@NullMarked
package io.kaiku.app.peer;

import org.jspecify.annotations.NullMarked;
