/** nat.address.core. */
@NullMarked
package io.kaiku.nat.address.core;

import org.jspecify.annotations.NullMarked;
