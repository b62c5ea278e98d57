/**
 * The file operations that a storage engine needs, as an interface that can be simulated.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.kernel.disk;

import org.jspecify.annotations.NullMarked;
