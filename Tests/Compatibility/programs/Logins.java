import java.io.*;
import java.nio.charset.StandardCharsets;
import java.security.KeyStore;
import java.security.Provider;
import java.security.Security;
import java.security.URIParameter;
import java.security.cert.CertificateFactory;
import java.util.*;
import javax.security.auth.login.Configuration;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;

/**
 * Writes a record and reads it again with one release of Kafka's Java client and one way to log in.
 *
 * Logins TOPIC KEY=VALUE...: the settings of the client. Prints the value that was read. Some settings are for this program:
 * `krb5.conf` and `jaas.file` are files, and `ca.pem` becomes a trust store, because old releases do not read PEM.
 */
public class Logins {
  /** The SASL mechanisms of this release, once it has registered them. */
  static List<Provider> mechanisms = new ArrayList<>();

  /** Replaces the SASL mechanisms of Kafka's clients: a JVM can have only those of one release. Returns the previous ones. */
  static List<Provider> replaceMechanisms(List<Provider> added) {
    List<Provider> removed = new ArrayList<>();
    for (Provider provider : Security.getProviders()) {
      if (!provider.getClass().getName().startsWith("org.apache.kafka.")) continue;
      Security.removeProvider(provider.getName());
      removed.add(provider);
    }
    added.forEach(Security::addProvider);
    return removed;
  }

  static Properties settings(List<String> pairs) throws Exception {
    Properties settings = new Properties();
    for (String pair : pairs) settings.put(pair.substring(0, pair.indexOf('=')), pair.substring(pair.indexOf('=') + 1));
    if (settings.remove("krb5.conf") instanceof String file) System.setProperty("java.security.krb5.conf", file);
    if (settings.remove("jaas.file") instanceof String file) {
      System.setProperty("java.security.auth.login.config", file);
      Configuration.setConfiguration(Configuration.getInstance("JavaLoginConfig", new URIParameter(new File(file).toURI())));
    }
    if (settings.remove("ca.pem") instanceof String file) {
      KeyStore store = KeyStore.getInstance("PKCS12");
      store.load(null, null);
      try (InputStream certificate = new FileInputStream(file)) {
        store.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(certificate));
      }
      File path = new File(file + ".p12");
      try (OutputStream output = new FileOutputStream(path)) { store.store(output, "trusted".toCharArray()); }
      settings.put("ssl.truststore.type", "PKCS12");
      settings.put("ssl.truststore.location", path.toString());
      settings.put("ssl.truststore.password", "trusted");
    }
    for (String role : List.of("key.serializer", "value.serializer"))
      settings.put(role, "org.apache.kafka.common.serialization.StringSerializer");
    for (String role : List.of("key.deserializer", "value.deserializer"))
      settings.put(role, "org.apache.kafka.common.serialization.StringDeserializer");
    settings.put("acks", "all");
    settings.put("enable.auto.commit", "false");
    return settings;
  }

  @SuppressWarnings("unchecked")
  static ConsumerRecords<String, String> poll(KafkaConsumer<String, String> consumer) throws Exception {
    try {
      return (ConsumerRecords<String, String>) KafkaConsumer.class.getMethod("poll", Class.forName("java.time.Duration"))
          .invoke(consumer, java.time.Duration.ofMillis(200));
    } catch (NoSuchMethodException beforeTwo) {
      return (ConsumerRecords<String, String>) KafkaConsumer.class.getMethod("poll", long.class).invoke(consumer, 200L);
    }
  }

  public static void main(String[] arguments) throws Exception {
    List<Provider> others = replaceMechanisms(mechanisms);
    try {
      writeAndRead(arguments);
    } finally {
      mechanisms = replaceMechanisms(others);
    }
  }

  static void writeAndRead(String[] arguments) throws Exception {
    Properties settings = settings(Arrays.asList(arguments).subList(1, arguments.length));
    RecordMetadata written;
    try (KafkaProducer<String, String> producer = new KafkaProducer<>(settings)) {
      written = producer.send(new ProducerRecord<>(arguments[0], 0, null, "from java"))
          .get(30, java.util.concurrent.TimeUnit.SECONDS);
    }
    try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings)) {
      TopicPartition partition = new TopicPartition(arguments[0], 0);
      consumer.assign(Collections.singletonList(partition));
      consumer.seek(partition, written.offset());
      long deadline = System.currentTimeMillis() + 30_000;
      while (System.currentTimeMillis() < deadline) {
        for (ConsumerRecord<String, String> record : poll(consumer)) {
          System.out.println(record.value());
          return;
        }
      }
    }
    throw new IllegalStateException("the record did not come");
  }
}
