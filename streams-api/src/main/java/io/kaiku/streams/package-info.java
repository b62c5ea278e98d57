/**
 * What users compile against: Peer, substreams, topics and EventBus.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.streams;

import org.jspecify.annotations.NullMarked;
