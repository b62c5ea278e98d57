/** Asking a router to forward ports: PCP, NAT-PMP and UPnP-IGD. */
@NullMarked
package io.kaiku.reach.mapping;

import org.jspecify.annotations.NullMarked;
