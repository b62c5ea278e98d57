/** The servers, connections and credentials of the systems with which Kaiku is compared. */
@NullMarked
package io.kaiku.lab.bench.rival;

import org.jspecify.annotations.NullMarked;
