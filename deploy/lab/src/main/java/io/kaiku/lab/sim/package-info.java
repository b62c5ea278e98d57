/** Networks of many peers in virtual time: {@code kaiku sim}. */
@NullMarked
package io.kaiku.lab.sim;

import org.jspecify.annotations.NullMarked;
