@NullMarked
package io.kaiku.app.perf;

import org.jspecify.annotations.NullMarked;
