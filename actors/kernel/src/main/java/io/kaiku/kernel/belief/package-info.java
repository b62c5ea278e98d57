/** What a peer expects of the network, learnt from its own tries, as probabilities. */
@NullMarked
package io.kaiku.kernel.belief;

import org.jspecify.annotations.NullMarked;
