@NullMarked
package io.kaiku.lab.stats;

import org.jspecify.annotations.NullMarked;
