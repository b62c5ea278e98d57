package io.kaiku.wire;

import io.kaiku.wire.cyclic.CycleEnd;

/** Forms a package cycle with {@link CycleEnd}. */
public interface CycleStart {
  CycleEnd end();
}
