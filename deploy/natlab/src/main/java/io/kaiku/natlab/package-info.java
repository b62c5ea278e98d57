/** Tests of peers behind NATs: real processes in the namespaces of {@code deploy/natlab/lab}. */
@NullMarked
package io.kaiku.natlab;

import org.jspecify.annotations.NullMarked;
