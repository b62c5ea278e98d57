@NullMarked
package io.kaiku.streams.internal;

import org.jspecify.annotations.NullMarked;
