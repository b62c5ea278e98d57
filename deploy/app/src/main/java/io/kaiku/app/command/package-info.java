/** The commands that run a node or talk to remote peers, one class each. */
@NullMarked
package io.kaiku.app.command;

import org.jspecify.annotations.NullMarked;
