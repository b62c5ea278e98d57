@NullMarked
package io.kaiku.lab;

import org.jspecify.annotations.NullMarked;
