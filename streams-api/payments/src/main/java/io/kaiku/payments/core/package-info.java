/**
 * The terms of a sale, and the credit of a buyer.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.payments.core;

import org.jspecify.annotations.NullMarked;
