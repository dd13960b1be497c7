import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;

/**
 * The load generator of tests/go/load, on ZooKeeper's own client: the same flags, and the same line of JSON.
 *
 * <p>A put is setData on a node that exists, so the nodes are created first. A get is sync and then getData, which is
 * the closest that ZooKeeper has to a linearizable read.
 */
public final class ZooKeeperLoad {
  private static final Map<String, String> flags = new HashMap<>(Map.of("value-bytes", "256", "keys", "100000"));
  private static final long[] latencies = new long[8_000_000];
  private static final AtomicInteger count = new AtomicInteger();
  private static final AtomicInteger errors = new AtomicInteger();
  private static volatile boolean counting;
  private static byte[] value;
  private static int keys;
  private static boolean puts;

  public static void main(String[] args) throws Exception {
    for (String arg : args) flags.put(arg.substring(2, arg.indexOf('=')), arg.substring(arg.indexOf('=') + 1));
    keys = (int) number("keys");
    puts = flags.get("work").equals("put");
    value = new byte[(int) number("value-bytes")];
    new Random(1).nextBytes(value);
    String[] endpoints = flags.get("endpoint").split(",");
    ZooKeeper[] pool = new ZooKeeper[(int) number("connections")];
    for (int i = 0; i < pool.length; i++) pool[i] = new ZooKeeper(endpoints[i % endpoints.length], 30_000, event -> {});
    boolean fills = flags.get("work").equals("fill");
    createNodes(pool[0], fills ? value : new byte[0]);
    if (fills) System.out.printf("{\"errors\":%d}%n", errors.get());
    else measure(pool);
    System.exit(0);
  }

  private static double number(String flag) {
    return Double.parseDouble(flags.get(flag));
  }

  private static String path(int key) {
    return "/registry-pods-default-" + (1_000_000_000 + key);
  }

  private static void createNodes(ZooKeeper client, byte[] data) throws Exception {
    if (client.exists(path(keys - 1), false) != null) return;
    CountDownLatch created = new CountDownLatch(keys);
    for (int key = 0; key < keys; key++) {
      client.create(path(key), data, Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT, (code, path, context, name) -> {
        if (code != Code.OK.intValue()) errors.incrementAndGet();
        created.countDown();
      }, null);
    }
    created.await();
  }

  /** One caller: each answer starts its next call. */
  private static void call(ZooKeeper client) {
    long began = System.nanoTime();
    String path = path(ThreadLocalRandom.current().nextInt(keys));
    IntConsumer answered = code -> {
      if (code != Code.OK.intValue()) errors.incrementAndGet();
      else if (counting) latencies[count.getAndIncrement()] = System.nanoTime() - began;
      call(client);
    };
    if (puts) {
      client.setData(path, value, -1, (code, node, context, stat) -> answered.accept(code), null);
    } else {
      // A session's requests are served in order, so the read need not wait for the answer to the sync.
      client.sync(path, (code, node, context) -> {}, null);
      client.getData(path, false, (code, node, context, data, stat) -> answered.accept(code), null);
    }
  }

  private static void measure(ZooKeeper[] pool) throws Exception {
    for (ZooKeeper client : pool) client.exists("/", false);
    for (int i = 0; i < number("clients"); i++) call(pool[i % pool.length]);
    Thread.sleep((long) (number("warmup") * 1000));
    double cpu = cpuSeconds();
    double written = field("io", "write_bytes:");
    long began = System.nanoTime();
    counting = true;
    Thread.sleep((long) (number("seconds") * 1000));
    counting = false;
    double seconds = (System.nanoTime() - began) / 1e9;
    int done = count.get();
    cpu = cpuSeconds() - cpu;
    written = field("io", "write_bytes:") - written;
    Arrays.sort(latencies, 0, done);
    System.out.printf(Locale.ROOT,
        "{\"rate\":%f,\"p50Ms\":%f,\"p99Ms\":%f,\"serverCpuMicrosPerOperation\":%f,\"serverRssMiB\":%f,"
            + "\"diskBytesPerOperation\":%f,\"errors\":%d}%n",
        done / seconds, latencies[done / 2] / 1e6, latencies[(int) (done * 0.99)] / 1e6, cpu / done * 1e6,
        field("status", "VmRSS:") / 1024, written / done, errors.get());
  }

  private static double cpuSeconds() throws IOException {
    double ticks = 0;
    for (String pid : flags.get("pid").split(",")) {
      String stat = Files.readString(Path.of("/proc", pid, "stat"));
      String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
      ticks += Double.parseDouble(fields[11]) + Double.parseDouble(fields[12]);
    }
    return ticks / 100;
  }

  /** The number after a label in a file of /proc, summed over the servers. */
  private static double field(String file, String label) throws IOException {
    double sum = 0;
    for (String pid : flags.get("pid").split(",")) {
      for (String line : Files.readAllLines(Path.of("/proc", pid, file))) {
        if (line.startsWith(label)) sum += Double.parseDouble(line.split("\\s+")[1]);
      }
    }
    return sum;
  }
}
