package io.kaiku.wire.yamux;

/**
 * The limits and sizes of a Yamux session. The constructors reject invalid combinations.
 *
 * @param sending the frame size and send queue sizes
 * @param windows the limits on receive window growth
 * @param limits the limits on the resources that a remote peer can use
 */
public record YamuxConfig(Sending sending, Windows windows, Limits limits) {
  /** The initial window of a substream in each direction, in bytes (Yamux, "Flow Control"). */
  public static final int INITIAL_WINDOW = 256 * 1024;

  private static final int KIB = 1024;
  private static final int MIB = 1024 * KIB;

  /** Returns the default configuration. */
  public static YamuxConfig defaults() {
    return new YamuxConfig(Sending.defaults(), Windows.defaults(), Limits.defaults());
  }

  public YamuxConfig {
    require(
        limits.maxUnreadBytes >= windows.connectionBudget + INITIAL_WINDOW,
        "maxUnreadBytes must be at least connectionBudget + 262,144, or granted windows could not"
            + " be used");
  }

  /**
   * The frame size and send queue sizes.
   *
   * @param maxFramePayload the maximum payload of an outbound Data frame. With its header, the
   *     default exactly fills one Noise message (65,519 bytes of plaintext).
   * @param streamQueueBytes the queued bytes at which a substream stops being writable
   * @param connectionQueueBytes the total queued bytes above which each substream may queue only 16
   *     KiB
   */
  public record Sending(int maxFramePayload, int streamQueueBytes, long connectionQueueBytes) {
    /**
     * Returns the defaults: a frame payload of up to 65,507 bytes, and send queues of 256 KiB per
     * substream and 16 MiB per connection.
     */
    public static Sending defaults() {
      return new Sending(65_519 - FrameHeader.SIZE, 256 * KIB, 16L * MIB);
    }

    public Sending {
      require(
          maxFramePayload >= 1 && maxFramePayload <= INITIAL_WINDOW,
          "maxFramePayload must be 1 to 262,144 bytes");
      require(
          streamQueueBytes >= 1 && connectionQueueBytes >= 1,
          "queue sizes must be at least 1 byte");
    }
  }

  /**
   * The limits on receive window growth.
   *
   * @param maxStreamWindow the maximum window of one substream, in bytes
   * @param connectionBudget the maximum total by which all windows may exceed their initial size,
   *     in bytes
   */
  public record Windows(int maxStreamWindow, long connectionBudget) {
    /** Returns 32 MiB per substream and 64 MiB per connection. */
    public static Windows defaults() {
      return new Windows(32 * MIB, 64L * MIB);
    }

    public Windows {
      require(
          maxStreamWindow >= INITIAL_WINDOW && maxStreamWindow <= 128 * MIB,
          "maxStreamWindow must be 262,144 bytes (which the specification fixes) to 128 MiB");
      require(connectionBudget >= 0, "connectionBudget must not be negative");
    }
  }

  /**
   * The limits on the resources that a remote peer can use.
   *
   * @param ackBacklog the maximum number of unacknowledged substreams in each direction
   * @param maxInboundStreams the maximum number of open inbound substreams
   * @param maxOutboundStreams the maximum number of open outbound substreams; some implementations
   *     close the session above 512
   * @param maxControlFrames the maximum number of queued replies and resets. Exceeding it shows
   *     that the remote peer is not reading, and closes the session.
   * @param maxUnreadBytes the maximum unconsumed payload of all substreams together; a substream
   *     that would exceed it is reset
   */
  public record Limits(
      int ackBacklog,
      int maxInboundStreams,
      int maxOutboundStreams,
      int maxControlFrames,
      long maxUnreadBytes) {
    /**
     * Returns the defaults: 256 unacknowledged substreams, 1,000 inbound and 512 outbound
     * substreams, 8,192 queued control frames, and 128 MiB of unread data.
     */
    public static Limits defaults() {
      return new Limits(256, 1_000, 512, 8_192, 128L * MIB);
    }

    public Limits {
      require(ackBacklog >= 1, "ackBacklog must be at least 1");
      require(
          maxInboundStreams >= 0 && maxOutboundStreams >= 0, "stream limits must not be negative");
      require(
          maxControlFrames >= 1 && maxControlFrames <= 1 << 20,
          "maxControlFrames must be 1 to 1,048,576");
    }
  }

  private static void require(boolean condition, String rule) {
    if (!condition) {
      throw new IllegalArgumentException("Yamux settings: " + rule);
    }
  }
}
