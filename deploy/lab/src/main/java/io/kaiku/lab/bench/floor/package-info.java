/** Plain Netty, which shows what a machine leaves room for. */
@NullMarked
package io.kaiku.lab.bench.floor;

import org.jspecify.annotations.NullMarked;
