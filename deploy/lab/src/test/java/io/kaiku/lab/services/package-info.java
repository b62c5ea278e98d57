@NullMarked
package io.kaiku.lab.services;

import org.jspecify.annotations.NullMarked;
