@NullMarked
package io.kaiku.streams.rpc;

import org.jspecify.annotations.NullMarked;
