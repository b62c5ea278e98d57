/** The commands for service certificates and the policy. */
@NullMarked
package io.kaiku.app.trust;

import org.jspecify.annotations.NullMarked;
