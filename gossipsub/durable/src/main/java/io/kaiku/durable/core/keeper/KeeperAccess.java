package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Enforcement;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * Maintains the access lists that a keeper enforces: those of its manifest, and in place of a
 * missing one the {@linkplain DeclaredAccess declared} list. Declared lists are stored, so that
 * they also apply between a restart and the application's next declaration.
 */
final class KeeperAccess {
  private final KeeperContext context;
  private final DeclaredAccess declaration;
  private Manifest.Access configured;
  private SavedAccess state;
  private long readersDigest;
  private boolean unsaved;

  KeeperAccess(
      KeeperContext context, StreamIndex streams, SavedState saved, DeclaredAccess declaration) {
    this.context = context;
    this.declaration = declaration;
    this.configured = context.manifest.access();
    // Release 1.0 did not store earlier lists, so all authors of a restricted topic count as former
    // publishers.
    boolean wasRestricted = saved.manifest != null && saved.manifest.access().publishers() != null;
    this.state =
        saved.access != null
            ? saved.access
            : new SavedAccess(
                Manifest.Access.OPEN, null, wasRestricted ? authorsOf(streams) : List.of());
    declaration.onRestored(state.declared());
    apply(state.declared());
  }

  /** Applies a new declaration, manifest or policy, and returns whether there was one. */
  @SuppressWarnings("ReferenceEquality") // It runs in each step, and the lists can be long.
  boolean refresh() {
    Manifest.Access declared = Objects.requireNonNullElse(declaration.lists(), state.declared());
    boolean isNewPolicy = context.rights.setPolicy(declaration.authorizer());
    if (declared == state.declared() && configured == context.manifest.access()) {
      return isNewPolicy;
    }
    configured = context.manifest.access();
    apply(declared);
    return true;
  }

  private void apply(Manifest.Access declared) {
    context.access = declaration.restrict(configured).orElse(declared);
    context.rights.setLists(
        context.access,
        peer -> context.manifest.isKeeper(peer),
        peer -> declaration.isAdministrator(peer, context.manifest.keepers().keySet()));
    readersDigest = Enforcement.digestOf(context.access.readers());
    List<PeerId> publishers = context.access.publishers();
    List<PeerId> former =
        Stream.concat(
                Stream.ofNullable(state.publishers()).flatMap(List::stream),
                state.former().stream())
            .filter(peer -> publishers == null || !publishers.contains(peer))
            .distinct()
            .limit(Enforcement.MAX_FORMER_PUBLISHERS)
            .toList();
    var next = new SavedAccess(declared, publishers, former);
    unsaved |= !next.equals(state);
    state = next;
  }

  List<PeerId> former() {
    return state.former();
  }

  void addFormer(List<PeerId> authors) {
    SavedAccess before = state;
    boolean wasUnsaved = unsaved;
    state =
        new SavedAccess(
            state.declared(),
            state.publishers(),
            Stream.concat(state.former().stream(), authors.stream()).toList());
    apply(state.declared());
    unsaved = wasUnsaved || !state.equals(before);
  }

  private static List<PeerId> authorsOf(StreamIndex streams) {
    return streams.all().stream().map(stream -> stream.id.author()).distinct().toList();
  }

  boolean isUnsaved() {
    return unsaved;
  }

  /** Writes the state if it has changed. If the store is full, the next call tries again. */
  void save() {
    if (unsaved) {
      try {
        SavedState.putAccess(context.store, state);
        unsaved = false;
      } catch (StoreException.Full e) {
        context.out.emitFull(e);
      }
    }
  }

  /**
   * Returns the report for a client. It names no former publishers if the topic has no publisher
   * list, because they could still add events.
   */
  Enforcement enforcementFor(PeerId client) {
    return new Enforcement(
        context.access.readers() != null,
        readersDigest,
        state.publishers() != null && context.mayRead(client) ? state.former() : List.of(),
        context.access.publishers() != null);
  }
}
