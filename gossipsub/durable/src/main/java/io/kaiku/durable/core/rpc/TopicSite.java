package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The place of one catalogue's topic among the sites of a replicated topic.
 *
 * @param name the data centre of its keepers
 * @param all the sites of the topic in their natural order. A site that has been removed is not
 *     among them.
 * @param joinedMs when the topic became replicated in this site
 * @param sharedId identifies the topic in all its sites. If an ordinary topic has got sites, it is
 *     the ID of that topic. It is 0 if a peer of release 1.2 has had a part in creating the entry.
 */
public record TopicSite(String name, List<String> all, long joinedMs, State state, long sharedId) {
  /** Stands for a topic that is not replicated. */
  public static final TopicSite NONE = new TopicSite("", List.of(), 0, State.ACTIVE, 0);

  public static final int MAX_SITES = 16;
  public static final int MAX_NAME_BYTES = 64;

  /** Whether the site takes events yet. The names of the constants are part of the formats. */
  public enum State {
    ACTIVE,
    /** It first imports the events that an earlier topic in this site has left in the others. */
    NEW,
    /** It first imports all that the other sites have, because its store is an older copy. */
    RESTORED
  }

  /** Sorts the sites. */
  public TopicSite {
    all = sorted(all);
  }

  /** Returns some names in their natural order, each once. */
  public static List<String> sorted(Collection<String> sites) {
    return List.copyOf(new TreeSet<>(sites));
  }

  /** Returns why a topic cannot have some sites, or null if it can. */
  public static @Nullable String objectionTo(Collection<String> sites) {
    if (sites.isEmpty() || sorted(sites).size() > MAX_SITES) {
      return "a replicated topic needs 1 to " + MAX_SITES + " sites";
    }
    return sites.stream().allMatch(TopicSite::isName)
        ? null
        : "the name of a site must have 1 to " + MAX_NAME_BYTES + " bytes";
  }

  private static boolean isName(String site) {
    return !site.isEmpty() && Bytes.utf8(site).size() <= MAX_NAME_BYTES;
  }

  /** Returns the data centre that some keepers share, or an empty string if they span several. */
  public static String of(Map<PeerId, String> keepers) {
    Set<String> places = new HashSet<>(keepers.values());
    return places.size() == 1 ? places.iterator().next() : "";
  }

  public boolean isReplicated() {
    return !all.isEmpty();
  }

  /** Returns whether the site only hands over its events, and neither takes nor imports any. */
  public boolean isRemoved() {
    return isReplicated() && !all.contains(name);
  }

  /** Returns whether a shared ID is known to be that of another topic. */
  public boolean contradicts(long otherId) {
    return sharedId != 0 && otherId != 0 && sharedId != otherId;
  }

  /** Returns whether two replicated topics are one. Without both IDs, they must share a site. */
  public boolean isSameTopic(TopicSite other) {
    return (sharedId != 0 && other.sharedId != 0)
        ? sharedId == other.sharedId
        : (!Collections.disjoint(all, other.all)
            || all.contains(other.name)
            || other.all.contains(name));
  }

  /** Returns the other sites. */
  public List<String> others() {
    return all.stream().filter(site -> !site.equals(name)).toList();
  }

  /** Returns why the site takes no events from publishers, or null. */
  public @Nullable Refusal refusal() {
    if (isRemoved()) {
      return Refusal.SITE_REMOVED;
    }
    return state == State.ACTIVE ? null : Refusal.SITE_RECOVERING;
  }

  public TopicSite with(Collection<String> sites) {
    return new TopicSite(name, sorted(sites), joinedMs, state, sharedId);
  }

  public TopicSite with(State next) {
    return new TopicSite(name, all, joinedMs, next, sharedId);
  }

  Wire.TopicSite toWire() {
    return Wire.TopicSite.newBuilder()
        .setName(name)
        .addAllAll(all)
        .setJoinedMs(joinedMs)
        .setState(state.name())
        .setSharedId(sharedId)
        .build();
  }

  static TopicSite fromWire(Wire.TopicSite wire) throws MalformedException {
    if (wire.getAllCount() == 0) {
      return NONE;
    }
    if (!isName(wire.getName()) || objectionTo(wire.getAllList()) != null) {
      throw new MalformedException("the sites of a topic are invalid");
    }
    return new TopicSite(
        wire.getName(),
        wire.getAllList(),
        ValueDecoder.number(wire.getJoinedMs()),
        ValueDecoder.constant(State.class, wire.getState())
            .orElseThrow(
                () ->
                    new MalformedException("a site is in a state that a later release has added")),
        wire.getSharedId());
  }
}
