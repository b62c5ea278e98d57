@NullMarked
package io.kaiku.app.durable;

import org.jspecify.annotations.NullMarked;
