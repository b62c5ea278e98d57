/**
 * Grants, entries and their merge, and the state machine that stores and replicates them. Pure.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.records.core;

import org.jspecify.annotations.NullMarked;
