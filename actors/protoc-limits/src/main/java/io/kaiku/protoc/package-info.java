/**
 * The protoc plugin that generates parsing limits from the options of a schema.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.protoc;

import org.jspecify.annotations.NullMarked;
