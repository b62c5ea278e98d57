/**
 * Reads and validates the X.509 certificates that a CA issues, for services and for TLS servers.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.kernel.x509;

import org.jspecify.annotations.NullMarked;
