package io.kaiku.json;

import org.jspecify.annotations.Nullable;

/** A class whose name has to be written where its declared type is erased. Thread-safe. */
public final class Subtype {
  private final Class<?> type;
  private final Class<?> base;
  private final boolean annotated;
  private final boolean hasUniqueConstants;

  private Subtype(Class<?> type, Class<?> base, boolean annotated) {
    this.annotated = annotated;
    this.type = type;
    this.base = base;
    this.hasUniqueConstants =
        type.isEnum()
            && SealedTypes.constantsOf(type)
                .allMatch(name -> SealedTypes.enumWith(base, name) != null);
  }

  /**
   * Returns the subtype for a class, or null if the class is not polymorphic.
   *
   * @param annotated whether the class has or inherits {@code JsonTypeInfo}
   */
  public static @Nullable Subtype of(Class<?> type, boolean annotated) {
    Class<?> named =
        type.isAnonymousClass() && Enum.class.isAssignableFrom(type) ? type.getSuperclass() : type;
    Class<?> base = SealedTypes.rootOf(named);
    return annotated || SealedTypes.isSealed(base) ? new Subtype(named, base, annotated) : null;
  }

  /** Returns the type whose type information applies. */
  public Class<?> base() {
    return base;
  }

  /**
   * Returns whether the type name can be added to a value without breaking the subscribers that
   * declare the subtype itself. If not, it fails, unless the subtype is an enum whose constants are
   * unique in the sealed hierarchy.
   *
   * @param isObject whether the value is a JSON object, in which the name is one more property
   */
  public boolean canBeNamed(boolean isObject) {
    if (isObject || annotated) {
      return true;
    }
    if (!hasUniqueConstants) {
      throw new ChangedValueException(
          type.getName()
              + " is not written as a JSON object, so it would lose its type in an event whose type"
              + " arguments are unknown; publish a record that declares the element type as "
              + base.getName());
    }
    return false;
  }
}
