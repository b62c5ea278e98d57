package io.kaiku.simkit;

import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A file or directory of a {@link SimDisk}: its visible state, its durable state, and the unsynced
 * changes that lead from one to the other.
 */
sealed interface SimInode {

  /** Makes the changes durable that {@code survives} selects, and discards the others. */
  void crash(BooleanSupplier survives);

  /** Returns a deep copy of the visible or the durable state, in which everything is durable. */
  SimInode copy(boolean onlyDurable);

  /** A regular file. */
  final class File implements SimInode {
    private static final int SECTOR_BYTES = 512;

    /** A write, or a truncation if there is no data. */
    private record Change(int position, @Nullable Bytes data) {}

    private final List<Change> unsynced = new ArrayList<>();
    private Content visible = new Content();
    private Content durable = new Content();

    int size() {
      return visible.size;
    }

    Bytes read(long position, int length) {
      int from = (int) Math.min(position, size());
      return Bytes.copyOf(visible.bytes, from, Math.min(length, size() - from));
    }

    void write(int position, Bytes data) {
      visible.write(position, data);
      unsynced.add(new Change(position, data));
    }

    void truncate(int size) {
      visible.truncate(size);
      unsynced.add(new Change(size, null));
    }

    void sync() {
      flush(() -> true, () -> true);
      durable.extend(size());
    }

    /** Writes some sectors, and marks the others clean without writing them, as Linux does. */
    void failSync(BooleanSupplier written) {
      flush(written, () -> true);
    }

    void flipBit(long bit) {
      visible.flipBit(bit);
      durable.flipBit(bit);
      if (bit / 8 < size()) {
        // Otherwise syncing an earlier write would undo the damage.
        unsynced.add(new Change((int) (bit / 8), read(bit / 8, 1)));
      }
    }

    /** Cuts off the end of the file, as damage does: durably, but without syncing the rest. */
    void cut(int size) {
      truncate(size);
      durable.truncate(size);
    }

    @Override
    public void crash(BooleanSupplier survives) {
      if (survives.getAsBoolean()) {
        // The size reached the disk, whether or not the data did.
        durable.extend(size());
      }
      flush(survives, survives);
      visible = durable.copy();
    }

    private void flush(BooleanSupplier keepsSector, BooleanSupplier keepsTruncation) {
      for (Change change : unsynced) {
        Bytes data = change.data();
        if (data == null) {
          if (keepsTruncation.getAsBoolean()) {
            durable.truncate(change.position());
          }
          continue;
        }
        int from = 0;
        while (from < data.size()) {
          int at = change.position() + from;
          int to = Math.min(data.size(), from + SECTOR_BYTES - at % SECTOR_BYTES);
          if (keepsSector.getAsBoolean()) {
            durable.write(at, data.slice(from, to));
          }
          from = to;
        }
      }
      unsynced.clear();
    }

    @Override
    public File copy(boolean onlyDurable) {
      var copy = new File();
      copy.visible = (onlyDurable ? durable : visible).copy();
      copy.durable = copy.visible.copy();
      return copy;
    }

    /** A growing array, which holds zeros beyond its size. */
    private static final class Content {
      byte[] bytes = new byte[0];
      int size;

      void extend(int end) {
        if (end > bytes.length) {
          bytes = Arrays.copyOf(bytes, Math.max(end, 2 * bytes.length));
        }
        size = Math.max(size, end);
      }

      void write(int position, Bytes data) {
        extend(position + data.size());
        data.copyTo(bytes, position);
      }

      void truncate(int end) {
        if (end < size) {
          Arrays.fill(bytes, end, size, (byte) 0);
          size = end;
        }
      }

      void flipBit(long bit) {
        if (bit / 8 < size) {
          bytes[(int) (bit / 8)] ^= (byte) (1 << (bit % 8));
        }
      }

      Content copy() {
        var copy = new Content();
        copy.bytes = Arrays.copyOf(bytes, size);
        copy.size = size;
        return copy;
      }
    }
  }

  /** A directory. */
  final class Directory implements SimInode {
    /** A creation, deletion or rename, each of which is atomic. */
    private record Link(@Nullable String removed, @Nullable String added, SimInode inode) {
      void applyTo(TreeMap<String, SimInode> entries) {
        if (removed != null) {
          entries.remove(removed, inode);
        }
        if (added != null) {
          entries.put(added, inode);
        }
      }
    }

    final TreeMap<String, SimInode> visible = new TreeMap<>();
    private final TreeMap<String, SimInode> durable = new TreeMap<>();
    private final List<Link> unsynced = new ArrayList<>();

    void change(@Nullable String removed, @Nullable String added, SimInode inode) {
      var change = new Link(removed, added, inode);
      change.applyTo(visible);
      unsynced.add(change);
    }

    void sync() {
      unsynced.forEach(change -> change.applyTo(durable));
      unsynced.clear();
    }

    @Override
    public void crash(BooleanSupplier survives) {
      unsynced.removeIf(change -> !survives.getAsBoolean());
      sync();
      visible.clear();
      visible.putAll(durable);
      visible.values().forEach(inode -> inode.crash(survives));
    }

    @Override
    public Directory copy(boolean onlyDurable) {
      var copy = new Directory();
      (onlyDurable ? durable : visible)
          .forEach((name, inode) -> copy.visible.put(name, inode.copy(onlyDurable)));
      copy.durable.putAll(copy.visible);
      return copy;
    }
  }
}
