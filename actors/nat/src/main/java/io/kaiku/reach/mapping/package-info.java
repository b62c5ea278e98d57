/**
 * The results of port mapping. The protocols are in {@code io.kaiku.nat.portmap}.
 *
 * <p><b>Partly API:</b> {@code PortMappings.Ask}, {@code PortMappings.Event}, {@code
 * PortMappings.Inside}, {@code PortMappings.Mapped}. All other types are internal.
 */
@NullMarked
package io.kaiku.reach.mapping;

import org.jspecify.annotations.NullMarked;
