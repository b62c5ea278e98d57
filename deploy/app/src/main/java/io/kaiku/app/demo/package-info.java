/**
 * The {@code kaiku demo} command, which runs six peers in three data centres as child processes.
 */
@NullMarked
package io.kaiku.app.demo;

import org.jspecify.annotations.NullMarked;
