/**
 * The state machine, the routes and the codec of border nodes, which carry circuits between sites.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.border.core;

import org.jspecify.annotations.NullMarked;
