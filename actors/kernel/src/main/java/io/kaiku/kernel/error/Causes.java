package io.kaiku.kernel.error;

import java.net.UnknownHostException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;

/**
 * Carries the cause of a caught exception into a message or another exception.
 *
 * <p>{@link Throwable#getMessage} is not enough for an exception of an unknown type: it is null for
 * a timeout or a closed channel, and only a name for a missing file, host or class.
 */
public final class Causes {
  /** Bounds the search, because a chain of causes can have a cycle. */
  private static final int MAX_WRAPPERS = 16;

  private Causes() {}

  /** Returns what went wrong, including the file if the failure concerns one. It is never blank. */
  public static String describe(Throwable failure) {
    Throwable cause = unwrap(failure);
    String message = cause.getMessage();
    if (message == null || message.isBlank()) {
      return typeOf(cause);
    }
    return switch (cause) {
      case FileSystemException file when file.getReason() == null -> message + ": " + reason(file);
      case UnknownHostException host when !message.contains(" ") -> "unknown host " + message;
      case ClassNotFoundException missing -> typeOf(cause) + ": " + message;
      case LinkageError missing -> typeOf(cause) + ": " + message;
      case VirtualMachineError exhausted -> typeOf(cause) + ": " + message;
      default -> message;
    };
  }

  /** Returns what went wrong with a file, for a message that already names the file. */
  public static String reason(Throwable failure) {
    return switch (unwrap(failure)) {
      case NoSuchFileException e -> "no such file";
      case AccessDeniedException e -> "permission denied";
      case FileAlreadyExistsException e -> "it exists already";
      case NotDirectoryException e -> "not a directory";
      case DirectoryNotEmptyException e -> "the directory is not empty";
      case FileSystemException e -> e.getReason() == null ? typeOf(e) : e.getReason();
      default -> describe(failure);
    };
  }

  /**
   * Sets the cause of an exception, and returns the exception. If its constructor has set a cause,
   * even null, this one is added as suppressed, which an exception without a stack trace may
   * ignore.
   */
  public static <T extends Throwable> T attach(T exception, Throwable cause) {
    try {
      exception.initCause(cause);
    } catch (IllegalStateException alreadySet) {
      exception.addSuppressed(cause);
    }
    return exception;
  }

  /** Skips the exceptions that have a cause but no message of their own. */
  private static Throwable unwrap(Throwable failure) {
    Throwable current = failure;
    for (int i = 0; i < MAX_WRAPPERS; i++) {
      Throwable cause = current.getCause();
      String message = current.getMessage();
      if (cause == null
          || (message != null && !message.isBlank() && !message.equals(cause.toString()))) {
        break;
      }
      current = cause;
    }
    return current;
  }

  private static String typeOf(Throwable failure) {
    String name = failure.getClass().getSimpleName();
    return name.isEmpty() ? failure.getClass().getName() : name;
  }
}
