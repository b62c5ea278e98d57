@NullMarked
package io.kaiku.app.trust;

import org.jspecify.annotations.NullMarked;
