/**
 * Calls between services. {@link io.kaiku.services.Services} is the entry point.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.services;

import org.jspecify.annotations.NullMarked;
