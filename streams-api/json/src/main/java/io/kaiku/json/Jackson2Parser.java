package io.kaiku.json;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.util.JsonParserDelegate;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * A parser that records its {@link ObjectNames}, and converts numbers only exactly. If no type is
 * declared, a fraction that does not fit a double is a {@code BigDecimal}.
 */
final class Jackson2Parser extends JsonParserDelegate {
  final ObjectNames names;

  /** Wraps a parser, which may already be in an object. */
  Jackson2Parser(JsonParser parser, ObjectNames names) throws IOException {
    super(parser);
    this.names = names;
    record(parser.currentToken());
  }

  @Override
  public @Nullable JsonToken nextToken() throws IOException {
    JsonToken token = delegate.nextToken();
    record(token);
    return token;
  }

  @Override
  public @Nullable JsonToken nextValue() throws IOException {
    JsonToken token = nextToken();
    return token == JsonToken.FIELD_NAME ? nextToken() : token;
  }

  @Override
  public JsonParser skipChildren() throws IOException {
    boolean isObject = hasToken(JsonToken.START_OBJECT);
    delegate.skipChildren();
    if (isObject) {
      names.onEnd();
    }
    return this;
  }

  private void record(@Nullable JsonToken token) throws IOException {
    if (token == JsonToken.FIELD_NAME) {
      names.onName(delegate.currentName());
    } else if (token == JsonToken.START_OBJECT) {
      names.onStart();
    } else if (token == JsonToken.END_OBJECT) {
      names.onEnd();
    }
  }

  @Override
  public byte getByteValue() throws IOException {
    return (byte) ExactScalars.toInteger(getText(), Byte.SIZE);
  }

  @Override
  public short getShortValue() throws IOException {
    return isFraction() ? (short) exact(Short.SIZE) : super.getShortValue();
  }

  @Override
  public int getIntValue() throws IOException {
    return isFraction() ? (int) exact(Integer.SIZE) : super.getIntValue();
  }

  @Override
  public int getValueAsInt() throws IOException {
    return isFraction() ? (int) exact(Integer.SIZE) : super.getValueAsInt();
  }

  @Override
  public long getLongValue() throws IOException {
    return isFraction() ? exact(Long.SIZE) : super.getLongValue();
  }

  @Override
  public long getValueAsLong() throws IOException {
    return isFraction() ? exact(Long.SIZE) : super.getValueAsLong();
  }

  @Override
  public float getFloatValue() throws IOException {
    return ExactScalars.checkFloat(getText(), super.getFloatValue());
  }

  @Override
  public double getDoubleValue() throws IOException {
    return ExactScalars.checkDouble(getText(), super.getDoubleValue());
  }

  @Override
  public Number getNumberValue() throws IOException {
    return exceedsDouble() ? getDecimalValue() : super.getNumberValue();
  }

  @Override
  public NumberTypeFP getNumberTypeFP() throws IOException {
    return exceedsDouble() ? NumberTypeFP.BIG_DECIMAL : super.getNumberTypeFP();
  }

  private boolean isFraction() {
    return hasToken(JsonToken.VALUE_NUMBER_FLOAT);
  }

  private long exact(int bits) throws IOException {
    return ExactScalars.toInteger(getText(), bits);
  }

  private boolean exceedsDouble() throws IOException {
    return isFraction() && !ExactScalars.fitsDouble(getText());
  }
}
