package io.kaiku.json;

/** Implemented by a codec that knows the structure of its values. */
public interface Shaped {
  /** Returns the shape of the values that the codec writes, or of those that it reads. */
  Shape shape(Shape.Use use);

  /** Returns the shape of any codec, which is {@link Shape#ANY} if it does not know one. */
  static Shape shapeOf(Object codec, Shape.Use use) {
    return codec instanceof Shaped shaped ? shaped.shape(use) : Shape.ANY;
  }
}
