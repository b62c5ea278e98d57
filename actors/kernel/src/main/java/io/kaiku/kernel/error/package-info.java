/**
 * What is wrong: codes that peers tell one another, names that are misspelt, unusable files.
 *
 * <p><b>Partly API:</b> {@code ErrorCode}. All other types are internal.
 */
@NullMarked
package io.kaiku.kernel.error;

import org.jspecify.annotations.NullMarked;
