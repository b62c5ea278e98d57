/**
 * Tests of NAT traversal with real processes, in the network namespaces that {@code
 * deploy/natlab/lab} creates.
 */
@NullMarked
package io.kaiku.natlab;

import org.jspecify.annotations.NullMarked;
