package io.kaiku.durable.core.store;

import org.jspecify.annotations.Nullable;

/** A store cannot do what was requested. The message names the store, the cause and the remedy. */
public abstract sealed class StoreException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private StoreException(String message, @Nullable Throwable cause) {
    super(message, cause);
  }

  /** There is no space for a write. The store stays usable. */
  public static final class Full extends StoreException {
    private static final long serialVersionUID = 1;

    public Full(String message, @Nullable Throwable cause) {
      super(message, cause);
    }
  }

  /**
   * The store cannot be opened, or has stopped and must be opened anew. A failed sync is never
   * retried, because the operating system may have dropped the data.
   */
  public static final class Failed extends StoreException {
    private static final long serialVersionUID = 1;

    public Failed(String message, @Nullable Throwable cause) {
      super(message, cause);
    }
  }
}
