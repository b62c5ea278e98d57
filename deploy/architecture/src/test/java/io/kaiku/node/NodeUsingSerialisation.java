package io.kaiku.node;

import org.apache.pekko.util.ClassLoaderObjectInputStream;

/** Violates a rule on purpose: Java serialisation. */
class NodeUsingSerialisation {
  Object read(ClassLoaderObjectInputStream in) {
    return in;
  }
}
