/**
 * Limits that are checked before a protobuf message is parsed, and the kernel's own protobuf
 * messages.
 *
 * <p><b>Partly API:</b> {@code ProtoLimits}. All other types are internal.
 */
@NullMarked
package io.kaiku.kernel.proto;

import org.jspecify.annotations.NullMarked;
