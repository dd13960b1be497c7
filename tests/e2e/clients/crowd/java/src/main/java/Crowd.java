import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.concurrent.CompletableFuture;

/**
 * `Crowd ENDPOINT CALLS ROUNDS`: jetcd (Vert.x, grpc-java, Netty) repeatedly makes CALLS concurrent calls on one
 * connection.
 */
public class Crowd {
  public static void main(String[] args) {
    int failed = 0;
    try (Client client = Client.builder().endpoints(args[0]).build()) {
      for (int round = 0; round < Integer.parseInt(args[2]); round++) {
        var calls = new ArrayList<CompletableFuture<?>>();
        for (int i = 0; i < Integer.parseInt(args[1]); i++) {
          var key = ByteSequence.from("java/" + i, StandardCharsets.UTF_8);
          calls.add(i % 2 == 0 ? client.getKVClient().put(key, key) : client.getKVClient().get(key));
        }
        for (var call : calls) {
          try {
            call.join();
          } catch (RuntimeException error) {
            if (failed++ < 3) System.out.println(error);
          }
        }
      }
    }
    System.out.println(failed + " failed");
    System.exit(failed > 0 ? 1 : 0);
  }
}
