/**
 * Programs that run in a child process, on the class path of the working tree or of any release.
 * They may use only the API that the oldest release has.
 */
@NullMarked
package io.kaiku.compat.probe;

import org.jspecify.annotations.NullMarked;
