package io.kaiku.kademlia.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * A DAG-CBOR map (RFC 8949, without indefinite lengths) whose byte strings and unsigned integers
 * can be read by key. Other values are skipped without recursion, in time linear in their size.
 */
final class DagCbor {
  private static final int UNSIGNED = 0;
  private static final int BYTES = 2;
  private static final int TEXT = 3;
  private static final int ARRAY = 4;
  private static final int MAP = 5;
  private static final int TAG = 6;

  /**
   * The head of a data item.
   *
   * @param argument its value, length or number of elements
   * @param content of a byte string or a text; otherwise empty
   */
  private record Item(int majorType, long argument, Bytes content) {}

  private final Map<String, Item> entries = new LinkedHashMap<>();
  private final Bytes in;
  private int position;

  /** Parses a document that consists of one map with unique text keys. */
  DagCbor(Bytes document) throws MalformedException {
    in = document;
    Item map = readHead();
    if (map.majorType != MAP) {
      throw new MalformedException("the CBOR document is not a map");
    }
    for (long left = map.argument; left > 0; left--) {
      Item key = readHead();
      if (key.majorType != TEXT || entries.put(key.content.strictUtf8(), readValue()) != null) {
        throw new MalformedException("the keys of a CBOR map must be unique texts");
      }
    }
    if (position != in.size()) {
      throw new MalformedException("the CBOR document has trailing bytes");
    }
  }

  Bytes bytes(String key) throws MalformedException {
    return get(key, BYTES, "byte string").content;
  }

  long unsigned(String key) throws MalformedException {
    return get(key, UNSIGNED, "unsigned integer").argument;
  }

  private Item get(String key, int majorType, String typeName) throws MalformedException {
    Item item = entries.get(key);
    if (item == null || item.majorType != majorType) {
      throw new MalformedException("the CBOR map has no " + typeName + " named " + key);
    }
    return item;
  }

  /** Reads the head of a value and skips everything that is nested in it. */
  private Item readValue() throws MalformedException {
    Item value = readHead();
    long pending = childrenOf(value);
    while (pending > 0) {
      pending += childrenOf(readHead()) - 1;
    }
    return value;
  }

  private static long childrenOf(Item item) {
    return switch (item.majorType) {
      case ARRAY -> item.argument;
      case MAP -> 2 * item.argument;
      case TAG -> 1;
      default -> 0;
    };
  }

  private Item readHead() throws MalformedException {
    int initial = take(1).unsignedAt(0);
    int majorType = initial >>> 5;
    int info = initial & 0x1f;
    if (info > 27) {
      throw new MalformedException("DAG-CBOR does not allow indefinite or reserved lengths");
    }
    long argument = info;
    if (info >= 24) {
      Bytes bigEndian = take(1 << (info - 24));
      argument = 0;
      for (int i = 0; i < bigEndian.size(); i++) {
        argument = argument << Byte.SIZE | bigEndian.unsignedAt(i);
      }
    }
    if (majorType == ARRAY || majorType == MAP) {
      require(argument); // every element takes at least one byte
    }
    boolean hasContent = majorType == BYTES || majorType == TEXT;
    return new Item(majorType, argument, hasContent ? take(argument) : Bytes.EMPTY);
  }

  private Bytes take(long size) throws MalformedException {
    require(size);
    int start = position;
    position += (int) size;
    return in.slice(start, position);
  }

  private void require(long size) throws MalformedException {
    if (Long.compareUnsigned(size, in.size() - position) > 0) {
      throw new MalformedException("the CBOR document is truncated");
    }
  }
}
