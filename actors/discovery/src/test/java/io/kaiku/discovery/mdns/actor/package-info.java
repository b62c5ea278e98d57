@NullMarked
package io.kaiku.discovery.mdns.actor;

import org.jspecify.annotations.NullMarked;
