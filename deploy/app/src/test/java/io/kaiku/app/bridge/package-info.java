@NullMarked
package io.kaiku.app.bridge;

import org.jspecify.annotations.NullMarked;
