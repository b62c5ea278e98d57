/**
 * Limits that are checked before a protobuf message is parsed, the kernel's own protobuf messages,
 * and a reader and a writer for the messages that are too frequent for generated code.
 *
 * <p><b>Partly API:</b> {@code ProtoLimits}. All other types are internal.
 */
@NullMarked
package io.kaiku.kernel.proto;

import org.jspecify.annotations.NullMarked;
