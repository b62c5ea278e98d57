/**
 * Infrastructure shared by all commands: option sources, output, exit codes, error reporting and
 * logging.
 */
@NullMarked
package io.kaiku.app.cli;

import org.jspecify.annotations.NullMarked;
