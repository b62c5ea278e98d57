@NullMarked
package io.kaiku.kafka;

import org.jspecify.annotations.NullMarked;
