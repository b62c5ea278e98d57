package io.kaiku.queue.core;

import io.kaiku.kernel.queue.QueuePolicy;
import java.util.List;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * The options of a member of a queue group.
 *
 * @param compiler returns the test for the subjects that match any of some patterns, or for all if
 *     there are none; it must accept malformed patterns
 * @param maxBacklogBytes the memory for the unfinished events of all members
 */
public record QueueGroupOptions(
    QueueGroupFilter filter,
    Function<List<String>, Predicate<String>> compiler,
    QueuePolicy policy,
    long maxBacklogBytes) {}
