@NullMarked
package io.kaiku.lab.bench;

import org.jspecify.annotations.NullMarked;
