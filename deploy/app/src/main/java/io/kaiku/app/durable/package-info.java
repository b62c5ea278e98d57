/** The commands and options for durable topics and their stores. */
@NullMarked
package io.kaiku.app.durable;

import org.jspecify.annotations.NullMarked;
