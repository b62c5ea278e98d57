package io.kaiku.lab.bench;

import java.io.IOException;
import java.security.GeneralSecurityException;

/** A benchmark command that {@code kaiku bench all} can run for its figures. */
interface Measurable {
  /** Runs the benchmark with its parsed options, without printing the results. */
  Figures measure() throws IOException, GeneralSecurityException;
}
