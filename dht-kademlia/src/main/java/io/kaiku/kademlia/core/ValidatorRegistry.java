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
 * The {@link Validator}s by namespace, for keys of the form {@code /namespace/…}. The namespaces
 * {@code pk} (public keys) and {@code peer} (signed peer records) always exist and are keyed by
 * peer ID. {@code ipns} holds IPNS records unless the application defines it.
 */
public final class ValidatorRegistry {
  private static final Validator PUBLIC_KEYS =
      new Validator() {
        @Override
        public void check(Bytes key, Bytes value) throws MalformedException {
          var peer = PeerId.fromBytes(key.slice("/pk/".length()));
          if (!peer.matches(PublicKey.decode(value))) {
            throw new MalformedException("the value is not the public key of " + peer);
          }
        }

        @Override
        public boolean isBetter(Bytes key, Bytes candidate, Bytes known) {
          return false;
        }
      };

  /** Accepts a peer record only if the key's peer signed it. The highest sequence number wins. */
  private static final Validator PEER_RECORDS =
      new Validator() {
        @Override
        public void check(Bytes key, Bytes value) throws MalformedException {
          var signed = SignedRecord.open(value);
          if (!peerRecordKey(signed.peer()).equals(key)) {
            throw new MalformedException(
                "the key does not match the record, which belongs to " + signed.peer());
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
            throw new IllegalArgumentException("the peer record has not passed validation", e);
          }
        }
      };

  /** Accepts any value. The bytewise greater value wins. */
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
   * Creates a registry of the built-in namespaces and the given ones.
   *
   * @param custom the application's validators by namespace
   * @param open the namespaces in which any value is valid
   */
  public ValidatorRegistry(Map<String, Validator> custom, List<String> open) {
    byNamespace = new LinkedHashMap<>(custom);
    open.forEach(name -> byNamespace.putIfAbsent(name, OPEN));
    byNamespace.put("pk", PUBLIC_KEYS);
    byNamespace.put("peer", PEER_RECORDS);
    byNamespace.putIfAbsent("ipns", new IpnsValidator());
  }

  /** Returns the key under which a peer's signed record is stored. */
  public static Bytes peerRecordKey(PeerId peer) {
    return Bytes.utf8("/peer/").concat(peer.bytes());
  }

  /** Rejects a value that is too long, has an unknown namespace, or fails its validator. */
  public void check(Bytes key, Bytes value) throws MalformedException {
    Validator validator = validatorFor(key);
    int maxBytes =
        validator instanceof IpnsValidator
            ? IpnsValidator.MAX_BYTES
            : KademliaMessage.MAX_VALUE_BYTES;
    if (value.size() > maxBytes) {
      throw new MalformedException(
          "a value may have at most " + maxBytes + " bytes, not " + value.size());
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
    Validator validator = validatorFor(key);
    Instant expiry = guarded(key, () -> Objects.requireNonNull(validator.expiry(key, value)));
    if (!expiry.isAfter(Instant.ofEpochMilli(nowMs))) {
      throw new MalformedException("the value expired at " + expiry);
    }
    return expiry;
  }

  /**
   * Returns whether {@code candidate} should replace {@code known}; false if the validator throws.
   */
  public boolean prefers(Bytes key, Bytes candidate, Bytes known) {
    try {
      return isBetter(key, candidate, known);
    } catch (MalformedException notComparable) {
      return false;
    }
  }

  /** Like {@link #prefers}, but reports a failure of the validator. */
  boolean isBetter(Bytes key, Bytes candidate, Bytes known) throws MalformedException {
    Validator validator = validatorFor(key);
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

  private Validator validatorFor(Bytes key) throws MalformedException {
    var validator = byNamespace.get(namespaceOf(key));
    if (validator == null) {
      throw new MalformedException(
          "the key must have the form /namespace/name, in one of the namespaces "
              + String.join(", ", byNamespace.keySet()));
    }
    return validator;
  }
}
