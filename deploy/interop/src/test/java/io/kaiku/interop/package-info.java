/**
 * The interop matrix, which tests the {@code kaiku} command against peers built on go-libp2p,
 * rust-libp2p and js-libp2p.
 */
@NullMarked
package io.kaiku.interop;

import org.jspecify.annotations.NullMarked;
