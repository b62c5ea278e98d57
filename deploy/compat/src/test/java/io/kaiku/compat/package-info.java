/**
 * Checks that a program which follows the documentation of the newest release keeps working, and
 * that the data of every release opens.
 *
 * <p>Each {@link io.kaiku.compat.Surface} describes one kind of interface as lines of text. The
 * lines of the release are committed under {@code releases/}, so comparing against it needs no
 * build of that release.
 */
@NullMarked
package io.kaiku.compat;

import org.jspecify.annotations.NullMarked;
