/**
 * The frames and the state machine of resumable substreams.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.resume.core;

import org.jspecify.annotations.NullMarked;
