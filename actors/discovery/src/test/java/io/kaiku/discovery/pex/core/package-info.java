@NullMarked
package io.kaiku.discovery.pex.core;

import org.jspecify.annotations.NullMarked;
