@NullMarked
package io.kaiku.lab.bench.cluster;

import org.jspecify.annotations.NullMarked;
