/**
 * Publishing, from the request to the news of who was given the message.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.gossipsub.actor.publish;

import org.jspecify.annotations.NullMarked;
