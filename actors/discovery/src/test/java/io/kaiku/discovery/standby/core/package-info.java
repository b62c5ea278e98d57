@NullMarked
package io.kaiku.discovery.standby.core;

import org.jspecify.annotations.NullMarked;
