@NullMarked
package io.kaiku.discovery.core;

import org.jspecify.annotations.NullMarked;
