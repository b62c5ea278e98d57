/** The command that verifies receipts. */
@NullMarked
package io.kaiku.app.receipts;

import org.jspecify.annotations.NullMarked;
