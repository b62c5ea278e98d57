/**
 * Replication between sites: the sessions in which each site exports its log and imports those of
 * the others, and what it knows of their state.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.durable.core.sites;

import org.jspecify.annotations.NullMarked;
