package io.kaiku.nat.border.core;

import java.util.stream.LongStream;

/**
 * The site whose border nodes a peer uses, and how far the peer relies on them.
 *
 * <p>A peer that has once had a border node never again dials the advertised addresses of other
 * sites' peers, because an outage of its border nodes does not make those addresses reachable. It
 * does stop advertising its site, so that a network in which all border nodes were removed returns
 * to direct connections.
 */
final class HomeSite {
  /** How long after its first neighbour a peer follows a hint that it has yet to confirm. */
  static final long JOIN_MS = 15_000;

  /** How long a peer advertises its site after it has lost the last of its border nodes. */
  static final long LINGER_MS = 120_000;

  /** How far a peer relies on border nodes. */
  enum State {
    /** It knows of none in its site, and dials and is dialed directly. */
    DIRECT,
    /** It is joining, and has only a hint. It acts as if attached, so that no address leaks. */
    JOINING,
    /** It is a border node, or is or recently was connected to one of its site. */
    ATTACHED,
    /** It has been without them for long, and no longer advertises its site. */
    DETACHED
  }

  private final String label;
  private String name;
  private State state = State.DIRECT;
  private boolean hasJoined;
  private long joinedMs;
  private boolean hasBorder;

  /** When the peer last had a border node. */
  private long attachedMs;

  /**
   * Creates the state of a peer that has no neighbour yet.
   *
   * @param remembered the site in which an earlier run or actor had a border node, or empty
   */
  HomeSite(String label, String remembered, long nowMs) {
    this.label = label;
    this.name = label.isEmpty() ? remembered : label;
    if (!remembered.isEmpty() && remembered.equals(name)) {
      state = State.ATTACHED;
      attachedMs = nowMs;
    }
  }

  /** Returns the peer's label, or else the site that it has adopted, or else an empty string. */
  String name() {
    return name;
  }

  State state() {
    return state;
  }

  void onNeighbour(long nowMs) {
    if (!hasJoined) {
      hasJoined = true;
      joinedMs = nowMs;
    }
  }

  /** Makes a joining peer without a label use the site of a peer that it has dialed. */
  void adopt(String site, long nowMs) {
    if (name.isEmpty() && isJoining(nowMs)) {
      name = site;
    }
  }

  /**
   * Derives the state from what the neighbours currently advertise.
   *
   * @param lacksPolicy whether no border node can be confirmed yet. Nothing else is allowed either
   */
  void update(boolean isAttached, boolean hasHint, boolean lacksPolicy, long nowMs) {
    if (hasBorder) {
      attachedMs = nowMs;
    }
    hasBorder = isAttached;
    if (isAttached) {
      state = State.ATTACHED;
    } else if (state == State.ATTACHED || state == State.DETACHED) {
      state = nowMs - attachedMs < LINGER_MS ? State.ATTACHED : State.DETACHED;
    } else if (hasHint && (lacksPolicy || isJoining(nowMs))) {
      state = State.JOINING;
    } else {
      state = State.DIRECT;
      name = label;
    }
  }

  /** Returns the time at which the state changes by itself, if there is one. It may have passed. */
  LongStream deadlinesMs() {
    return switch (state) {
      case JOINING -> LongStream.of(joinedMs + JOIN_MS);
      case ATTACHED -> hasBorder ? LongStream.empty() : LongStream.of(attachedMs + LINGER_MS);
      case DIRECT, DETACHED -> LongStream.empty();
    };
  }

  private boolean isJoining(long nowMs) {
    return hasJoined && nowMs - joinedMs < JOIN_MS;
  }
}
