package io.kaiku.json;

/** Thrown instead of reading or writing a value inexactly. Jackson adds the path of the field. */
public final class ChangedValueException extends RuntimeException {
  private static final long serialVersionUID = 1;

  ChangedValueException(String message) {
    super(message);
  }

  ChangedValueException(String message, Throwable cause) {
    super(message, cause);
  }
}
