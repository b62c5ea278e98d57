/**
 * Programs that run in a child process, on the class path of the working tree or of a release. They
 * are compiled against the working tree, so they may use only what the newest release also has.
 */
@NullMarked
package io.kaiku.compat.probe;

import org.jspecify.annotations.NullMarked;
