@NullMarked
package io.kaiku.discovery.rendezvous.core;

import org.jspecify.annotations.NullMarked;
