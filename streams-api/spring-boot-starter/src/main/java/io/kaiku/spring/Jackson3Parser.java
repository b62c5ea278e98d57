package io.kaiku.spring;

import io.kaiku.json.ExactScalars;
import io.kaiku.json.ObjectNames;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.SerializableString;
import tools.jackson.core.sym.PropertyNameMatcher;
import tools.jackson.core.util.JsonParserDelegate;

/**
 * A parser that records its {@link ObjectNames}, and converts numbers only exactly. If no type is
 * declared, a fraction that does not fit a double is a {@code BigDecimal}.
 */
final class Jackson3Parser extends JsonParserDelegate {
  final ObjectNames names;

  /** Wraps a parser, which may already be in an object. */
  Jackson3Parser(JsonParser parser, ObjectNames names) {
    super(parser);
    this.names = names;
    record(parser.currentToken());
  }

  @Override
  public @Nullable JsonToken nextToken() {
    JsonToken token = delegate.nextToken();
    record(token);
    return token;
  }

  @Override
  public @Nullable JsonToken nextValue() {
    JsonToken token = nextToken();
    return token == JsonToken.PROPERTY_NAME ? nextToken() : token;
  }

  @Override
  public @Nullable String nextName() {
    String name = delegate.nextName();
    record(delegate.currentToken());
    return name;
  }

  @Override
  public boolean nextName(SerializableString expected) {
    return expected.getValue().equals(nextName());
  }

  @Override
  public int nextNameMatch(PropertyNameMatcher matcher) {
    int match = delegate.nextNameMatch(matcher);
    record(delegate.currentToken());
    return match;
  }

  @Override
  public JsonParser skipChildren() {
    boolean isObject = hasToken(JsonToken.START_OBJECT);
    delegate.skipChildren();
    if (isObject) {
      names.onEnd();
    }
    return this;
  }

  private void record(@Nullable JsonToken token) {
    if (token == JsonToken.PROPERTY_NAME) {
      names.onName(delegate.currentName());
    } else if (token == JsonToken.START_OBJECT) {
      names.onStart();
    } else if (token == JsonToken.END_OBJECT) {
      names.onEnd();
    }
  }

  @Override
  public byte getByteValue() {
    return (byte) ExactScalars.toInteger(getString(), Byte.SIZE);
  }

  @Override
  public short getShortValue() {
    return isFraction() ? (short) exact(Short.SIZE) : super.getShortValue();
  }

  @Override
  public int getIntValue() {
    return isFraction() ? (int) exact(Integer.SIZE) : super.getIntValue();
  }

  @Override
  public int getValueAsInt() {
    return isFraction() ? (int) exact(Integer.SIZE) : super.getValueAsInt();
  }

  @Override
  public long getLongValue() {
    return isFraction() ? exact(Long.SIZE) : super.getLongValue();
  }

  @Override
  public long getValueAsLong() {
    return isFraction() ? exact(Long.SIZE) : super.getValueAsLong();
  }

  @Override
  public float getFloatValue() {
    return ExactScalars.checkFloat(getString(), super.getFloatValue());
  }

  @Override
  public double getDoubleValue() {
    return ExactScalars.checkDouble(getString(), super.getDoubleValue());
  }

  @Override
  public Number getNumberValue() {
    return exceedsDouble() ? getDecimalValue() : super.getNumberValue();
  }

  @Override
  public NumberTypeFP getNumberTypeFP() {
    return exceedsDouble() ? NumberTypeFP.BIG_DECIMAL : super.getNumberTypeFP();
  }

  private boolean isFraction() {
    return hasToken(JsonToken.VALUE_NUMBER_FLOAT);
  }

  private long exact(int bits) {
    return ExactScalars.toInteger(getString(), bits);
  }

  private boolean exceedsDouble() {
    return isFraction() && !ExactScalars.fitsDouble(getString());
  }
}
