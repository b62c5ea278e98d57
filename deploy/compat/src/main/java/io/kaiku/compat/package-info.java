/**
 * Checks that the working tree is compatible with every release.
 *
 * <p>Each {@link io.kaiku.compat.Surface} describes one kind of interface as lines of text. The
 * lines of a release are committed under {@code releases/}, so comparing against it needs no build
 * of that release.
 */
@NullMarked
package io.kaiku.compat;

import org.jspecify.annotations.NullMarked;
