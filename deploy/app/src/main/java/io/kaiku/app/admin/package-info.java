/**
 * The admin server, which serves health probes, metrics, the HTTP API and the web console, and the
 * commands that query it.
 */
@NullMarked
package io.kaiku.app.admin;

import org.jspecify.annotations.NullMarked;
