/**
 * Lists, verifies and copies event stores, outside a keeper.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.durable.admin;

import org.jspecify.annotations.NullMarked;
