package io.kaiku.nats.core;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A trie of patterns, which finds the values whose patterns match a subject. Not thread-safe. */
public final class SubjectIndex<V> {
  private final Node<V> root = new Node<>();

  private static final class Node<V> {
    final Map<String, Node<V>> children = HashMap.newHashMap(1);
    final Set<V> values = LinkedHashSet.newLinkedHashSet(1);
  }

  /** Adds a value with a {@linkplain Subjects#isPattern valid} pattern. */
  public void add(String pattern, V value) {
    Node<V> node = root;
    for (String token : Subjects.split(pattern)) {
      node = node.children.computeIfAbsent(token, same -> new Node<>());
    }
    node.values.add(value);
  }

  public void remove(String pattern, V value) {
    remove(root, Subjects.split(pattern), 0, value);
  }

  private void remove(Node<V> node, String[] tokens, int depth, V value) {
    if (depth == tokens.length) {
      node.values.remove(value);
      return;
    }
    Node<V> child = node.children.get(tokens[depth]);
    if (child != null) {
      remove(child, tokens, depth + 1, value);
      if (child.values.isEmpty() && child.children.isEmpty()) {
        node.children.remove(tokens[depth]);
      }
    }
  }

  public boolean isEmpty() {
    return root.children.isEmpty();
  }

  /** Returns a new list of the values that match a subject without wildcards. */
  public List<V> match(String subject) {
    List<V> found = new ArrayList<>(1);
    collect(root, Subjects.split(subject), 0, found);
    return found;
  }

  private void collect(@Nullable Node<V> node, String[] tokens, int depth, List<V> found) {
    if (node == null) {
      return;
    } else if (depth == tokens.length) {
      found.addAll(node.values);
      return;
    }
    collect(node.children.get(tokens[depth]), tokens, depth + 1, found);
    collect(node.children.get("*"), tokens, depth + 1, found);
    collect(node.children.get(">"), tokens, tokens.length, found);
  }
}
