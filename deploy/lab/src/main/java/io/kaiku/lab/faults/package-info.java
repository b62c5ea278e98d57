/**
 * The fault harness, on which the soak and the NAT lab's cases with faults run.
 *
 * <p>A test controls a {@code WorkerCluster} of processes, each through a {@code WorkerHandle}.
 * Each process is a {@code Worker} that runs the test's {@code Workload}. Its buses are {@code
 * Participant}s, which record what they send and receive. A {@code History} passes these entries to
 * the simulator's checkers.
 */
@NullMarked
package io.kaiku.lab.faults;

import org.jspecify.annotations.NullMarked;
