/**
 * The JSON mapping that the JSON codec and the Spring Boot starter share.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.json;

import org.jspecify.annotations.NullMarked;
