/**
 * Service that is paid for with signed receipts. Start at {@link io.kaiku.payments.Payments}.
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.payments;

import org.jspecify.annotations.NullMarked;
