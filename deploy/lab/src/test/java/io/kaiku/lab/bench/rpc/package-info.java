@NullMarked
package io.kaiku.lab.bench.rpc;

import org.jspecify.annotations.NullMarked;
