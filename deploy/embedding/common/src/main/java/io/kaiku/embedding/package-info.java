/** Host applications that embed Kaiku, built and tested by {@code deploy/embedding/run}. */
@NullMarked
package io.kaiku.embedding;

import org.jspecify.annotations.NullMarked;
