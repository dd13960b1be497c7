import java.io.FileInputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;

/** A TLS client on Java's own implementation, which Netty uses too. See clients.js for its arguments and its output. */
class Client {
  public static void main(String[] args) throws Exception {
    // The server must refuse TLS 1.1, so this client must not do so first.
    java.security.Security.setProperty("jdk.tls.disabledAlgorithms", "");
    String[] address = args[0].split(":");
    for (int i = 2; i < args.length; i++) {
      String[] fields = args[i].split(",", -1);
      try {
        String answer = ask(address[0], Integer.parseInt(address[1]), args[1], fields);
        System.out.println(fields[0] + " answered " + answer.replace("\r\n", " "));
      } catch (IOException refused) {
        System.out.println(fields[0] + " refused " + refused.getMessage());
      }
    }
  }

  static String ask(String host, int port, String authority, String[] fields) throws Exception {
    KeyStore trusted = empty();
    trusted.setCertificateEntry("authority", certificate(authority));
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(trusted);
    KeyStore own = empty();
    if (!fields[1].isEmpty()) {
      Certificate[] chain = {certificate(fields[1] + ".crt")};
      own.setKeyEntry("own", key(fields[1] + ".key"), new char[0], chain);
    }
    KeyManagerFactory keys = KeyManagerFactory.getInstance("PKIX");
    keys.init(own, new char[0]);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
    // This loads the classes for TLS. A server does not wait for long once there is a connection.
    SSLEngine engine = context.createSSLEngine();
    engine.setUseClientMode(true);
    engine.beginHandshake();
    Socket plain = new Socket(host, port);
    try (SSLSocket socket = (SSLSocket) context.getSocketFactory().createSocket(plain, fields[2], port, true)) {
      socket.setSoTimeout(60_000);
      SSLParameters parameters = socket.getSSLParameters();
      parameters.setEndpointIdentificationAlgorithm("HTTPS");
      if (fields[3].equals("1.1")) parameters.setProtocols(new String[] {"TLSv1.1"});
      socket.setSSLParameters(parameters);
      socket.getOutputStream().write("GET /health HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n".getBytes());
      byte[] answer = socket.getInputStream().readAllBytes();
      if (answer.length == 0) throw new IOException("no answer");
      return new String(answer);
    }
  }

  static KeyStore empty() throws Exception {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    return store;
  }

  static Certificate certificate(String path) throws Exception {
    try (FileInputStream file = new FileInputStream(path)) {
      return CertificateFactory.getInstance("X.509").generateCertificate(file);
    }
  }

  static PrivateKey key(String path) throws Exception {
    String base64 = Files.readString(Path.of(path)).replaceAll("-----.*-----|\\s", "");
    return KeyFactory.getInstance("EC").generatePrivate(new PKCS8EncodedKeySpec(Base64.getDecoder().decode(base64)));
  }
}
