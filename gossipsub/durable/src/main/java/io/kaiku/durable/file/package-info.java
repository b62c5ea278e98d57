/**
 * The real file system below a log store.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.durable.file;

import org.jspecify.annotations.NullMarked;
