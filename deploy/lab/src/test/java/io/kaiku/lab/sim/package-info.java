@NullMarked
package io.kaiku.lab.sim;

import org.jspecify.annotations.NullMarked;
