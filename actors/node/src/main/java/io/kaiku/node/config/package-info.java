/**
 * Loads and parses the HOCON configuration.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.node.config;
