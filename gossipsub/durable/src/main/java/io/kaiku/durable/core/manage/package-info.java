/**
 * The clients that inspect and change topics, subscriptions and groups, as pure state machines.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.durable.core.manage;

import org.jspecify.annotations.NullMarked;
