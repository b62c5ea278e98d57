/**
 * What a peer expects of the network, learnt from its own tries, as probabilities.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.kernel.belief;

import org.jspecify.annotations.NullMarked;
