package io.kaiku.persona;

/** What a persona reveals to the other side of a call. */
public final class Disclose {
  /** Reveals nothing. The caller cannot tell a refusal from an absent persona. */
  public static final Disclose NOTHING = new Disclose("NOTHING");

  /**
   * Reveals a new identity that serves only this call, and that connects only through the persona's
   * own {@linkplain PersonaBuilder#doors relays}.
   */
  public static final Disclose RELAYED = new Disclose("RELAYED");

  /** Reveals the current transport identity and its IP addresses, for a direct connection. */
  public static final Disclose DIRECT = new Disclose("DIRECT");

  private final String name;

  private Disclose(String name) {
    this.name = name;
  }

  @Override
  public String toString() {
    return name;
  }
}
