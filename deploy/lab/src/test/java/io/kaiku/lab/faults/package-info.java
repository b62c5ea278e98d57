@NullMarked
package io.kaiku.lab.faults;

import org.jspecify.annotations.NullMarked;
