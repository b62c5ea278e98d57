/** Measures what the stack does on this machine, with processes of its own. */
@NullMarked
package io.kaiku.lab.bench;

import org.jspecify.annotations.NullMarked;
