@NullMarked
package io.kaiku.discovery.mdns.core;

import org.jspecify.annotations.NullMarked;
