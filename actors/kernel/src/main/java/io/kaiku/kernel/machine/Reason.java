package io.kaiku.kernel.machine;

import io.kaiku.kernel.error.ErrorCode;

/**
 * The reason for a failure, or for closing a connection or substream.
 *
 * @param code the error code, which is sent to the remote peer on a close or reset
 * @param detail a description for the local log, which is not sent
 */
public record Reason(ErrorCode code, String detail) {}
