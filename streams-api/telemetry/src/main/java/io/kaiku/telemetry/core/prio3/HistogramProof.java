package io.kaiku.telemetry.core.prio3;

import io.kaiku.kernel.bytes.MalformedException;
import java.util.Arrays;

/**
 * The fully linear proof that a vector has one 1 and otherwise zeros (VDAF, sections 7.3 and
 * 7.4.4). Immutable.
 *
 * <p>The circuit calls its only gadget, a sum of products, once for each chunk of the vector. Each
 * input wire is a polynomial through a random seed and its values in those calls. A proof consists
 * of the seeds and of the gadget applied to the wire polynomials.
 *
 * <p>The draft extends polynomials with the NTT. These have at most 31 values for a task, so this
 * class interpolates directly, with the same results.
 */
final class HistogramProof {
  /** One element for each of the circuit's two outputs, and the point of the gadget test. */
  static final int QUERY_RAND_LENGTH = 3;

  private final int length;
  private final int chunkLength;
  private final int calls;
  private final Field128 shareOfOne;
  private final LagrangeBasis wireBasis;

  /** Every second node of this basis is a node of the wires. */
  private final LagrangeBasis gadgetBasis;

  private final Field128[][] wireBasisAtGadgetNodes;

  HistogramProof(int length, int chunkLength, int shares) {
    this.length = length;
    this.chunkLength = chunkLength;
    this.calls = Math.ceilDiv(length, chunkLength);
    this.shareOfOne = Field128.of(shares).inverse();
    int wireLength = wireLength(calls);
    this.wireBasis = new LagrangeBasis(wireLength, wireLength);
    this.gadgetBasis = new LagrangeBasis(2 * wireLength, 2 * wireLength - 1);
    this.wireBasisAtGadgetNodes = new Field128[gadgetBasis.size()][];
    Arrays.setAll(wireBasisAtGadgetNodes, i -> wireBasis.at(gadgetBasis.node(i)));
  }

  /** Returns the smallest chunk length that gives the shortest proof. */
  static int bestChunkLength(int length) {
    int best = 1;
    for (int chunk = 2; chunk <= length; chunk++) {
      if (proofLength(length, chunk) < proofLength(length, best)) {
        best = chunk;
      }
    }
    return best;
  }

  private static int proofLength(int length, int chunkLength) {
    return 2 * chunkLength + 2 * wireLength(Math.ceilDiv(length, chunkLength)) - 1;
  }

  /** Returns the smallest power of two that has room for the seed and all calls. */
  private static int wireLength(int calls) {
    return Integer.highestOneBit(calls) << 1;
  }

  int proofLength() {
    return proofLength(length, chunkLength);
  }

  int jointRandLength() {
    return calls;
  }

  /** Returns the number of input wires, which is also the length of the prover's randomness. */
  int arity() {
    return 2 * chunkLength;
  }

  int verifierLength() {
    return arity() + 2;
  }

  Field128[] prove(Field128[] measurement, Field128[] proveRand, Field128[] jointRand) {
    Field128[][] wires = wires(measurement, proveRand, jointRand, Field128.ONE);
    Field128[] proof = Arrays.copyOf(proveRand, proofLength());
    for (int i = 0; i < gadgetBasis.size(); i++) {
      proof[arity() + i] = gadget(evaluate(wires, wireBasisAtGadgetNodes[i]));
    }
    return proof;
  }

  /**
   * Returns a share of the verifier: the circuit's output, then the wires and the gadget polynomial
   * at a random point.
   */
  Field128[] query(
      Field128[] measurement, Field128[] proof, Field128[] queryRand, Field128[] jointRand)
      throws MalformedException {
    Field128 point = queryRand[2];
    if (wireBasis.isNode(point)) {
      throw new MalformedException("the test point would reveal a wire of the circuit");
    }
    Field128[] gadgetPolynomial = Arrays.copyOfRange(proof, arity(), proof.length);
    Field128 rangeCheck = Field128.ZERO;
    for (int call = 1; call <= calls; call++) {
      rangeCheck = rangeCheck.plus(gadgetPolynomial[2 * call]);
    }
    Field128 sumCheck =
        Arrays.stream(measurement).reduce(Field128.ZERO, Field128::plus).minus(shareOfOne);

    Field128[] verifier = new Field128[verifierLength()];
    verifier[0] = queryRand[0].times(rangeCheck).plus(queryRand[1].times(sumCheck));
    Field128[][] wires = wires(measurement, proof, jointRand, shareOfOne);
    System.arraycopy(evaluate(wires, wireBasis.at(point)), 0, verifier, 1, arity());
    verifier[arity() + 1] = Field128.dotProduct(gadgetPolynomial, gadgetBasis.at(point));
    return verifier;
  }

  /** Returns whether the sum of all verifier shares accepts the measurement. */
  boolean decide(Field128[] verifier) {
    return verifier[0].equals(Field128.ZERO)
        && gadget(Arrays.copyOfRange(verifier, 1, arity() + 1)).equals(verifier[arity() + 1]);
  }

  /**
   * Returns the wire polynomials. An element x feeds one pair of wires with r^k * x and x - 1,
   * whose product is zero if x is a bit.
   */
  private Field128[][] wires(
      Field128[] measurement, Field128[] seeds, Field128[] jointRand, Field128 one) {
    Field128[][] wires = new Field128[arity()][];
    for (int wire = 0; wire < wires.length; wire++) {
      wires[wire] = Field128.zeros(wireBasis.size());
      wires[wire][0] = seeds[wire];
    }
    for (int call = 0; call < calls; call++) {
      Field128 power = Field128.ONE;
      for (int i = 0; i < chunkLength; i++) {
        int index = call * chunkLength + i;
        Field128 element = index < length ? measurement[index] : Field128.ZERO;
        power = power.times(jointRand[call]);
        wires[2 * i][call + 1] = power.times(element);
        wires[2 * i + 1][call + 1] = element.minus(one);
      }
    }
    return wires;
  }

  private static Field128[] evaluate(Field128[][] polynomials, Field128[] basisAtPoint) {
    Field128[] values = new Field128[polynomials.length];
    Arrays.setAll(values, i -> Field128.dotProduct(polynomials[i], basisAtPoint));
    return values;
  }

  private static Field128 gadget(Field128[] inputs) {
    Field128 sum = Field128.ZERO;
    for (int i = 0; i < inputs.length; i += 2) {
      sum = sum.plus(inputs[i].times(inputs[i + 1]));
    }
    return sum;
  }
}
