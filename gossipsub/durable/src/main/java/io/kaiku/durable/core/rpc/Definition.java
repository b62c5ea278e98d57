package io.kaiku.durable.core.rpc;

import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import java.util.Collections;
import java.util.List;
import java.util.Map;

/**
 * One generation of a named subscription.
 *
 * @param subjects the subject patterns by which all members filter, in their natural order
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
  public static final String EPHEMERAL_PREFIX = "ephemeral.";

  /**
   * What keepers only store.
   *
   * @param revision rises with each change; the text decides between concurrent ones
   * @param text tells a gateway how to run the consumers
   */
  public record Options(long revision, String text, OriginFilter origins) {
    public static final Options NONE = new Options(0, "", OriginFilter.UNSTATED);

    boolean replaces(Options other) {
      return revision == other.revision
          ? text.compareTo(other.text) > 0
          : revision > other.revision;
    }
  }

  /** Returns whether it has a greater generation than another, or the same with later options. */
  public boolean replaces(Definition other) {
    return generation.equals(other.generation)
        ? options.replaces(other.options)
        : generation.replaces(other.generation);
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

  /** Returns this generation with other options. */
  public Definition with(Options changed) {
    return new Definition(name, generation, deleted, subjects, start, key, changed);
  }

  /** Returns what a sender may learn of a recipient's subscription. */
  public Definition withoutStart() {
    return new Definition(
        name, generation, deleted, subjects, Collections.emptyMap(), key, Options.NONE);
  }
}
