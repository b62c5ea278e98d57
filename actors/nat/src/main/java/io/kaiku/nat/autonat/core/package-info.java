/**
 * At which addresses others reach us, as they find out by dialing them.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.autonat.core;

import org.jspecify.annotations.NullMarked;
