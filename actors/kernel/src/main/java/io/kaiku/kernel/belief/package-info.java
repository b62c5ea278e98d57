/**
 * Bayesian estimates of whether dials and other attempts will succeed, learned from their outcomes.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.kernel.belief;

import org.jspecify.annotations.NullMarked;
