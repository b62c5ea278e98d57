package io.kaiku.durable.core.rpc;

import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.gossipsub.core.rpc.SubjectFilter;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * One generation of a named subscription.
 *
 * @param subjects the subject patterns that the subscription receives, in their natural order, or
 *     none for all. They can change within a generation.
 * @param start the number after which each stream starts; other streams start at 1
 * @param key in a postbox, the signed key to which senders encrypt; otherwise empty
 * @param options can change within a generation
 */
public record Definition(
    String name,
    Generation generation,
    boolean deleted,
    List<String> subjects,
    Map<StreamId, Long> start,
    Bytes key,
    Options options) {

  public static final int MAX_SUBJECTS = 64;
  public static final int MAX_KEY_BYTES = 4 << 10;
  public static final int MAX_OPTIONS_BYTES = 8 << 10;

  /**
   * Begins the name of a subscription that its gateways delete when it is idle. No harm is done if
   * a stale keeper brings it back, so keepers may forget its deletion.
   */
  public static final String EPHEMERAL_PREFIX = Permission.EPHEMERAL_PREFIX;

  /**
   * What can change within a generation, beside the subjects.
   *
   * @param revision rises with each change; the text decides between concurrent ones
   * @param text tells a gateway how to run the consumers
   * @param subjectsChangedMs when the subjects were last changed, or 0; it rises with each change
   */
  public record Options(long revision, String text, OriginFilter origins, long subjectsChangedMs) {
    public static final Options NONE = new Options(0, "", OriginFilter.UNSTATED, 0);

    /** Returns the next revision. */
    public Options with(String changed) {
      return new Options(revision + 1, changed, origins, subjectsChangedMs);
    }

    boolean replaces(Options other) {
      return revision == other.revision
          ? text.compareTo(other.text) > 0
          : revision > other.revision;
    }
  }

  /**
   * Returns whether it has a greater generation than another, or the same with later subjects or
   * options.
   */
  public boolean replaces(Definition other) {
    if (!generation.equals(other.generation)) {
      return generation.replaces(other.generation);
    }
    if (options.subjectsChangedMs != other.options.subjectsChangedMs) {
      return options.subjectsChangedMs > other.options.subjectsChangedMs;
    }
    return (options.subjectsChangedMs == 0 || subjects.equals(other.subjects))
        ? options.replaces(other.options)
        : subjects.toString().compareTo(other.subjects.toString()) > 0;
  }

  /** Returns a test for the subjects of the events that it receives. */
  public Predicate<String> filter() {
    return new SubjectFilter(subjects);
  }

  /** Returns a number other than 0 that changes with its subjects. */
  public long subjectsTag() {
    return (31 * options.subjectsChangedMs + subjects.hashCode()) << 1 | 1;
  }

  /**
   * Returns whether a filter has all patterns of another, and further ones. The absence of a filter
   * extends none, because a consumer that has forgotten its filter must not change a subscription.
   */
  public static boolean isExtension(List<String> wider, List<String> narrower) {
    return !narrower.isEmpty() && wider.size() > narrower.size() && wider.containsAll(narrower);
  }

  /** Returns why a subscription with the stored subjects cannot count as created, or null. */
  public static @Nullable String objectionToCreating(List<String> wanted, List<String> stored) {
    return stored.isEmpty() || stored.containsAll(wanted)
        ? null
        : "it exists with only the subjects "
            + stored
            + "; start a consumer with these and the further ones, or use another name";
  }

  /**
   * Returns some subjects without others.
   *
   * @throws IllegalArgumentException if none would remain, which would stand for all subjects
   */
  public static List<String> without(List<String> subjects, List<String> removed) {
    List<String> rest = subjects.stream().filter(subject -> !removed.contains(subject)).toList();
    if (rest.isEmpty() || !subjects.containsAll(removed)) {
      throw new IllegalArgumentException(
          "its subjects are " + subjects + "; name some of them, but not all");
    }
    return rest;
  }

  /** Returns this generation with subjects that replace the present ones. */
  public Definition withSubjects(List<String> changed, long clockMs) {
    long changedMs = Math.max(options.subjectsChangedMs + 1, clockMs);
    return with(changed, new Options(options.revision, options.text, options.origins, changedMs));
  }

  /** Returns a number that changes with its generation and options, or 0 if those have no text. */
  public long optionsTag() {
    return options.text.isEmpty()
        ? 0
        : Sha256.of(
                    Bytes.utf8(
                        generation.changes() + " " + generation.createdMs() + " " + options.text))
                .beLong(0)
            | 1;
  }

  /** Returns this generation with other subjects and options. */
  public Definition with(List<String> patterns, Options changed) {
    return new Definition(name, generation, deleted, patterns, start, key, changed);
  }

  /** Returns what a sender may learn of a recipient's subscription. */
  public Definition withoutStart() {
    return new Definition(
        name, generation, deleted, subjects, Collections.emptyMap(), key, Options.NONE);
  }
}
