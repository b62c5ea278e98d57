/**
 * The files of a peer: its key files and its data directory.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.node.storage;
