/**
 * The actor {@code border_nodes}, and the circuits between sites.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.border.actor;

import org.jspecify.annotations.NullMarked;
