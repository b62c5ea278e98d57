package io.kaiku.kademlia.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.id.PublicKey;
import io.kaiku.kernel.record.SignedRecord;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;

/**
 * The namespaces in which values are stored: a key is {@code /namespace/…}. There are always {@code
 * pk}, whose values are public keys, and {@code peer}, whose values are signed peer records; both
 * are named by their PeerId. {@code ipns} holds IPNS records unless the application defines it.
 */
public final class Validators {
  private static final Validator PUBLIC_KEYS =
      new Validator() {
        @Override
        public void check(Bytes key, Bytes value) throws MalformedException {
          var peer = PeerId.fromBytes(key.slice("/pk/".length()));
          if (!peer.matches(PublicKey.decode(value))) {
            throw new MalformedException("this is not the key of " + peer);
          }
        }

        @Override
        public boolean isBetter(Bytes key, Bytes candidate, Bytes known) {
          return false;
        }
      };

  /** Says where a peer can be dialed; only that peer can say it, and its latest word counts. */
  private static final Validator PEERS =
      new Validator() {
        @Override
        public void check(Bytes key, Bytes value) throws MalformedException {
          var signed = SignedRecord.open(value);
          if (!peerRecordKey(signed.peer()).equals(key)) {
            throw new MalformedException("this is the record of " + signed.peer());
          }
        }

        @Override
        public boolean isBetter(Bytes key, Bytes candidate, Bytes known) {
          return Long.compareUnsigned(seq(candidate), seq(known)) > 0;
        }

        private static long seq(Bytes valid) {
          try {
            return SignedRecord.seqOf(valid);
          } catch (MalformedException e) {
            throw new IllegalArgumentException("only valid records are compared", e);
          }
        }
      };

  /** Anybody may store anything; of two values the greater one counts, as bytes are compared. */
  private static final Validator OPEN =
      new Validator() {
        @Override
        public void check(Bytes key, Bytes value) {}

        @Override
        public boolean isBetter(Bytes key, Bytes candidate, Bytes known) {
          return candidate.compareTo(known) > 0;
        }
      };

  private final Map<String, Validator> byNamespace;

  /**
   * Knows these besides {@code pk}, by the names of their namespaces.
   *
   * @param open those in which everything is right
   */
  public Validators(Map<String, Validator> others, List<String> open) {
    byNamespace = new LinkedHashMap<>(others);
    open.forEach(name -> byNamespace.putIfAbsent(name, OPEN));
    byNamespace.put("pk", PUBLIC_KEYS);
    byNamespace.put("peer", PEERS);
    byNamespace.putIfAbsent("ipns", new IpnsValidator());
  }

  /** Under which a peer's own record is stored. */
  public static Bytes peerRecordKey(PeerId peer) {
    return Bytes.utf8("/peer/").concat(peer.bytes());
  }

  /** Refuses values that are too long, of no known namespace, or wrong there. */
  public void check(Bytes key, Bytes value) throws MalformedException {
    Validator validator = of(key);
    int maxBytes =
        validator instanceof IpnsValidator ? IpnsValidator.MAX_BYTES : Message.MAX_VALUE_BYTES;
    if (value.size() > maxBytes) {
      throw new MalformedException(
          "a value has at most " + maxBytes + " bytes, not " + value.size());
    }
    guarded(
        key,
        () -> {
          validator.check(key, value);
          return true;
        });
  }

  /**
   * Like {@link #check(Bytes, Bytes)}, and also rejects a value that has expired.
   *
   * @param nowMs milliseconds since the epoch
   * @return when the value expires
   */
  public Instant check(Bytes key, Bytes value, long nowMs) throws MalformedException {
    check(key, value);
    Validator validator = of(key);
    Instant expiry = guarded(key, () -> Objects.requireNonNull(validator.expiry(key, value)));
    if (!expiry.isAfter(Instant.ofEpochMilli(nowMs))) {
      throw new MalformedException("the value expired at " + expiry);
    }
    return expiry;
  }

  /** Whether of two valid values this one counts. */
  public boolean prefers(Bytes key, Bytes candidate, Bytes known) {
    try {
      return isBetter(key, candidate, known);
    } catch (MalformedException notComparable) {
      return false;
    }
  }

  /** Whether a valid value takes the place of another one of its key. */
  boolean isBetter(Bytes key, Bytes candidate, Bytes known) throws MalformedException {
    Validator validator = of(key);
    return !candidate.equals(known)
        && guarded(key, () -> validator.isBetter(key, candidate, known));
  }

  /**
   * Calls a validator. It may be application code and its input comes from remote peers, so an
   * exception rejects the value instead of crashing the DHT.
   */
  private static <T> T guarded(Bytes key, Callable<T> validation) throws MalformedException {
    try {
      return validation.call();
    } catch (MalformedException rejected) {
      throw rejected;
    } catch (Exception | AssertionError | LinkageError | StackOverflowError e) {
      throw new MalformedException("the validator of /" + namespaceOf(key) + "/ threw " + e, e);
    }
  }

  /** Returns the namespace of a key, or null if the key is not of the form /namespace/name. */
  private static @Nullable String namespaceOf(Bytes key) {
    var parts = key.utf8().split("/", 3);
    return parts.length == 3 && parts[0].isEmpty() ? parts[1] : null;
  }

  private Validator of(Bytes key) throws MalformedException {
    var validator = byNamespace.get(namespaceOf(key));
    if (validator == null) {
      throw new MalformedException(
          "values are stored under keys such as /pk/…, in one of the namespaces "
              + String.join(", ", byNamespace.keySet()));
    }
    return validator;
  }
}
