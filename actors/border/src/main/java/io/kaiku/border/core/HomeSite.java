package io.kaiku.border.core;

import java.util.stream.LongStream;

/**
 * The site whose border nodes a peer uses, and how far the peer relies on them.
 *
 * <p>A peer that has once had a border node never again dials the private addresses of peers that
 * advertise another site, because an outage of its border nodes does not make those addresses
 * reachable. It does stop advertising its own site, so that a flat network from which all border
 * nodes were removed returns to direct connections.
 */
public final class HomeSite {
  /** How long after its first neighbour a peer begins to follow a hint that it cannot confirm. */
  static final long JOIN_MS = 15_000;

  /** How long a peer advertises its site after it has lost the last of its border nodes. */
  static final long LINGER_MS = 120_000;

  /** How far a peer relies on border nodes. */
  public enum State {
    /** It knows of none in its site, and dials and is dialed directly. */
    DIRECT,
    /** It is joining, and has only a hint. It acts as if attached, so that no address leaks. */
    JOINING,
    /** It has joined with a hint that is still listed, but has reached no border node. */
    WAITING,
    /** It is a border node, or is or recently was connected to one of its site. */
    ATTACHED,
    /** It has been without its border nodes for long. */
    DETACHED;

    /** Returns whether a peer in this state advertises the address of its site. */
    public boolean advertisesSite() {
      return this == JOINING || this == ATTACHED;
    }

    /** Returns whether a peer in this state has had a border node, which it remembers. */
    public boolean isConfirmed() {
      return this == ATTACHED || this == DETACHED;
    }
  }

  /**
   * The state with which a peer starts.
   *
   * @param site the site in which an earlier run or actor had a border node, or empty
   */
  public record Memory(String site, State state) {
    /** The memory of a peer that has never had a border node. */
    public static final Memory NONE = new Memory("", State.DIRECT);
  }

  private final String label;
  private String name;
  private State state;

  /** Whether the peer has no label, and has not chosen a site since its start. */
  private boolean mayAdopt;

  private boolean hasJoined;
  private long joinedMs;
  private boolean hasBorder;

  /** When the peer last had a border node. */
  private long attachedMs;

  HomeSite(String label, Memory memory, long nowMs) {
    this.label = label;
    this.name = label.isEmpty() ? memory.site : label;
    this.state = name.equals(memory.site) ? memory.state : State.DIRECT;
    this.mayAdopt = label.isEmpty();
    this.attachedMs = nowMs;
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
    if (mayAdopt && isJoining(nowMs) && !site.equals(name)) {
      name = site;
      state = State.DIRECT;
    }
    mayAdopt = false;
  }

  /**
   * Derives the state from what the neighbours currently advertise.
   *
   * @param lacksPolicy whether the peer still waits for the policy that could confirm a border node
   */
  void update(boolean isAttached, boolean hasHint, boolean lacksPolicy, long nowMs) {
    if (hasBorder) {
      attachedMs = nowMs;
    }
    hasBorder = isAttached;
    if (isAttached) {
      state = State.ATTACHED;
    } else if (state.isConfirmed()) {
      state = nowMs - attachedMs < LINGER_MS ? state : State.DETACHED;
    } else if (hasHint && (lacksPolicy || isJoining(nowMs))) {
      state = State.JOINING;
    } else if (hasHint && state != State.DIRECT) {
      state = State.WAITING;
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
      case DIRECT, WAITING, DETACHED -> LongStream.empty();
    };
  }

  private boolean isJoining(long nowMs) {
    return hasJoined && nowMs - joinedMs < JOIN_MS;
  }
}
