@NullMarked
package io.kaiku.streams.internal.flow;

import org.jspecify.annotations.NullMarked;
