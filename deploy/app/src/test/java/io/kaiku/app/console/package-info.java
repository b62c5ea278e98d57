@NullMarked
package io.kaiku.app.console;

import org.jspecify.annotations.NullMarked;
