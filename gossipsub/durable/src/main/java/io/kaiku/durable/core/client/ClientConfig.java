package io.kaiku.durable.core.client;

import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Enforcement;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.function.LongUnaryOperator;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What every client of a durable topic needs.
 *
 * @param id identifies the client among those of its peer; not 0, and new at each start
 * @param seeds returns some keepers of the topic, from which the client learns the others
 * @param clock converts the monotonic time of a step into the time of day
 * @param mailboxKey returns the {@link Definition#key} of a subscription that the client creates
 * @param memory what the client borrows to fill a long path; the caller releases it at the end
 */
public record ClientConfig(
    String topic,
    long id,
    String dataCentre,
    Supplier<List<PeerId>> seeds,
    Predicate<GossipMessage> isSigned,
    LongUnaryOperator clock,
    Supplier<Bytes> mailboxKey,
    KeeperTrust trust,
    MemoryShare memory) {

  /** Checks the name of the topic. */
  public ClientConfig {
    if (!DurableMessage.fitsText(topic)) {
      throw new IllegalArgumentException(
          "the name of a durable topic can have at most "
              + DurableMessage.MAX_TEXT_BYTES
              + " bytes");
    }
  }

  /** Decides, by the access lists of a client's own peer, which keepers the client may use. */
  public interface KeeperTrust {
    /** Accepts every keeper that the client's seeds name. */
    KeeperTrust ALL = new KeeperTrust() {};

    /** Returns why the client must not use a set of keepers, or null if it may. */
    default @Nullable String objectionTo(Collection<PeerId> keepers) {
      return null;
    }

    /** Returns why the policy does not let a peer keep the topic, or null if it does. */
    default @Nullable String denialOf(PeerId keeper) {
      return null;
    }

    /** Returns why a keeper must not receive this peer's events, or null if it may. */
    default @Nullable String objectionTo(PeerId keeper, Enforcement enforcement) {
      return null;
    }

    /** Returns whether this peer has a list of the topic's publishers, which contains a peer. */
    default boolean listsPublisher(PeerId peer) {
      return false;
    }

    /** Returns why possible keepers of the topic are not among the seeds, or null if all are. */
    default @Nullable String explainIgnored() {
      return null;
    }

    /**
     * Returns why the policy rules out a peer that announces the topic, or null if there is none.
     */
    default @Nullable String explainDenied() {
      return null;
    }

    /**
     * Returns the announced keepers whose right depends on a credential or policy yet to arrive.
     */
    default List<PeerId> undecided() {
      return List.of();
    }

    /** Returns whether a topic counts that a keeper lists in its catalogue. */
    default boolean mayKeep(PeerId keeper, String listed) {
      return true;
    }

    /** Returns the snapshot by which {@link #denialOf} decides now. */
    default Authorizer authorizer() {
      return Authorizer.LISTS_ONLY;
    }

    /** Returns whether a seed can have the topic only if a manager has created it there. */
    default boolean isCatalogueOnly(PeerId seed) {
      return false;
    }

    /** Returns the keepers of a site that the seeds omit, because the settings list others. */
    default List<PeerId> unlistedKeepersIn(String site) {
      return List.of();
    }

    /** Returns the site that the client uses if a topic has these, or null for its data centre. */
    default @Nullable String siteAmong(List<String> sites) {
      return null;
    }

    /** Receives the manifest of the keepers that the client uses, whenever it changes. */
    default void onManifest(Manifest manifest) {}

    /** Receives the report of an accepted keeper. */
    default void onEnforcement(PeerId keeper, Enforcement enforcement) {}

    /** Reports that the only keeper of an ordered topic has returned with a store that lacks it. */
    default void onStoreLost(PeerId keeper) {}
  }

  /** Returns the site whose keepers a new client uses if the topic has some sites. */
  public String siteAmong(List<String> sites) {
    return Objects.requireNonNullElse(trust.siteAmong(sites), dataCentre);
  }
}
