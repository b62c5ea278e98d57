/**
 * Bayesian estimates of whether dials and other attempts will succeed, learned from their outcomes.
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.kernel.belief;

import org.jspecify.annotations.NullMarked;
