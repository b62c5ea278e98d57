@NullMarked
package io.kaiku.lab.bench.libp2p;

import org.jspecify.annotations.NullMarked;
