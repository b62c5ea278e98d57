package io.kaiku.wire.cyclic;

import io.kaiku.wire.CycleStart;

/** Forms a package cycle with {@link CycleStart}. */
public interface CycleEnd {
  CycleStart start();
}
