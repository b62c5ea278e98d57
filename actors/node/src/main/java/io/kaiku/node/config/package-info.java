/** node.config. */
@NullMarked
package io.kaiku.node.config;

import org.jspecify.annotations.NullMarked;
