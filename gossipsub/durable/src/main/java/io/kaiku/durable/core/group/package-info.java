/**
 * What a keeper does around the sequencer: admission, checkpoints, recovery, and the membership of
 * its group.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.durable.core.group;

import org.jspecify.annotations.NullMarked;
