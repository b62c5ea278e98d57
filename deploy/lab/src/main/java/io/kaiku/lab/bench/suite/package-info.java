/** The command {@code kaiku bench all}, with its rows and its reports. */
@NullMarked
package io.kaiku.lab.bench.suite;

import org.jspecify.annotations.NullMarked;
