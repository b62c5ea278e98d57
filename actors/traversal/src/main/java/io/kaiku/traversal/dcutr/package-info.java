/** The actors of hole punching. */
@NullMarked
package io.kaiku.traversal.dcutr;

import org.jspecify.annotations.NullMarked;
