/**
 * The status reports of members, their routing to the watchers, and their aggregation into a view
 * of the network.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.overlay.core;

import org.jspecify.annotations.NullMarked;
