@NullMarked
package io.kaiku.streams.internal.jdbc;

import org.jspecify.annotations.NullMarked;
