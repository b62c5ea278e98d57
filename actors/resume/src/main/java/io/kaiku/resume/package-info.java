/**
 * Resumable substreams, which continue on another connection when theirs is lost or replaced.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.resume;

import org.jspecify.annotations.NullMarked;
