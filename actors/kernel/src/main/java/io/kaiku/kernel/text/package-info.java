/**
 * Decodes the text that users supply, and makes untrusted text safe to display. Callers open the
 * files.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.kernel.text;

import org.jspecify.annotations.NullMarked;
