/**
 * Asking a router to forward ports: PCP, NAT-PMP and UPnP-IGD.
 *
 * <p><b>Partly API:</b> {@code PortMappings.Ask}, {@code PortMappings.Event}, {@code
 * PortMappings.Inside}, {@code PortMappings.Mapped}. All other types are internal.
 */
@NullMarked
package io.kaiku.reach.mapping;

import org.jspecify.annotations.NullMarked;
