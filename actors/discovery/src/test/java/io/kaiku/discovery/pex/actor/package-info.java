@NullMarked
package io.kaiku.discovery.pex.actor;

import org.jspecify.annotations.NullMarked;
