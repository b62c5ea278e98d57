@NullMarked
package io.kaiku.streams.link;

import org.jspecify.annotations.NullMarked;
