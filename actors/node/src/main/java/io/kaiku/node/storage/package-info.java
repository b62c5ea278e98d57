/** node.storage. */
@NullMarked
package io.kaiku.node.storage;

import org.jspecify.annotations.NullMarked;
