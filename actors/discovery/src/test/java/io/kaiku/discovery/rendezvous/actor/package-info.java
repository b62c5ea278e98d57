@NullMarked
package io.kaiku.discovery.rendezvous.actor;

import org.jspecify.annotations.NullMarked;
