/** nat.relay.core. */
@NullMarked
package io.kaiku.nat.relay.core;

import org.jspecify.annotations.NullMarked;
