/** nat.portmap.core. */
@NullMarked
package io.kaiku.nat.portmap.core;

import org.jspecify.annotations.NullMarked;
