/** Fixtures for the transport tests. */
@org.jspecify.annotations.NullMarked
package io.kaiku.netty.testing;
