/**
 * Programs that run in a child process, on the class path of the working tree or of a release. Each
 * may use only the API of the first release that has the features which it exercises.
 */
@NullMarked
package io.kaiku.compat.probe;

import org.jspecify.annotations.NullMarked;
