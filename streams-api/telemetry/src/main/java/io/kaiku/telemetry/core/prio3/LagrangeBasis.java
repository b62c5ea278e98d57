package io.kaiku.telemetry.core.prio3;

import java.util.Arrays;

/**
 * The Lagrange basis over the first powers of a root of unity. A polynomial is represented by its
 * values at these nodes. Immutable.
 */
final class LagrangeBasis {
  private final Field128[] nodes;

  /** The barycentric weights: for each node, the inverse product of its distances to the others. */
  private final Field128[] weights;

  /** Creates the basis of {@code size} nodes, for the root whose order is a power of two. */
  LagrangeBasis(int order, int size) {
    Field128 root = Field128.rootOfUnity(order);
    nodes = new Field128[size];
    Arrays.setAll(nodes, i -> i == 0 ? Field128.ONE : nodes[i - 1].times(root));
    weights = new Field128[size];
    Arrays.setAll(weights, i -> productsOfOtherDistances(nodes[i])[i].inverse());
  }

  int size() {
    return nodes.length;
  }

  Field128 node(int index) {
    return nodes[index];
  }

  boolean isNode(Field128 point) {
    return Arrays.asList(nodes).contains(point);
  }

  /** Returns the vector whose dot product with a polynomial is its value at a point. */
  Field128[] at(Field128 point) {
    Field128[] products = productsOfOtherDistances(point);
    Arrays.setAll(products, i -> products[i].times(weights[i]));
    return products;
  }

  /** Returns, for each node, the product of the distances from a point to all other nodes. */
  private Field128[] productsOfOtherDistances(Field128 point) {
    Field128[] products = new Field128[nodes.length];
    Field128 before = Field128.ONE;
    for (int i = 0; i < nodes.length; i++) {
      products[i] = before;
      before = before.times(point.minus(nodes[i]));
    }
    Field128 after = Field128.ONE;
    for (int i = nodes.length - 1; i >= 0; i--) {
      products[i] = products[i].times(after);
      after = after.times(point.minus(nodes[i]));
    }
    return products;
  }
}
