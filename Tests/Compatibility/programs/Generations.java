import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;

/**
 * Writes and reads as one release of Kafka's Java client does, from 0.9 to 4.x: java -cp 'jars/*' Generations.java BROKERS COMMAND ...
 *
 * Only what all releases have is called directly; what changed its type is found by name.
 */
public class Generations {
  /** Records that `produce` writes for each codec. */
  static final int COUNT = 60;

  static Properties properties(String brokers) {
    Properties properties = new Properties();
    properties.put("bootstrap.servers", brokers);
    properties.put("client.id", "generations");
    return properties;
  }

  static byte[] bytes(String text) { return text.getBytes(StandardCharsets.UTF_8); }

  static String text(byte[] bytes) { return bytes == null ? "-" : new String(bytes, StandardCharsets.UTF_8); }

  /** produce TOPIC CODEC...: each codec has a partition of its own. Prints codec, first and last offset. */
  static void produce(String brokers, String topic, List<String> codecs) throws Exception {
    for (int partition = 0; partition < codecs.size(); partition++) {
      Properties properties = properties(brokers);
      properties.put("acks", "all");
      properties.put("linger.ms", "50");
      properties.put("compression.type", codecs.get(partition));
      properties.put("key.serializer", "org.apache.kafka.common.serialization.ByteArraySerializer");
      properties.put("value.serializer", "org.apache.kafka.common.serialization.ByteArraySerializer");
      List<Future<RecordMetadata>> sent = new ArrayList<>();
      KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(properties);
      for (int i = 0; i < COUNT; i++) {
        byte[] key = i % 3 == 0 ? null : bytes("key-" + i);
        byte[] value = bytes(("value-" + i + "-").repeat(1 + 200 * (i % 10)));
        sent.add(producer.send(new ProducerRecord<>(topic, partition, key, value)));
      }
      for (Future<RecordMetadata> one : sent) one.get();
      System.out.println(codecs.get(partition) + " " + sent.get(0).get().offset() + " " + sent.get(COUNT - 1).get().offset());
      producer.close();
    }
  }

  @SuppressWarnings("unchecked")
  static ConsumerRecords<byte[], byte[]> poll(KafkaConsumer<byte[], byte[]> consumer) throws Exception {
    try {
      Class<?> duration = Class.forName("java.time.Duration");
      return (ConsumerRecords<byte[], byte[]>) KafkaConsumer.class.getMethod("poll", duration)
          .invoke(consumer, java.time.Duration.ofMillis(200));
    } catch (NoSuchMethodException beforeTwo) {
      return (ConsumerRecords<byte[], byte[]>) KafkaConsumer.class.getMethod("poll", long.class).invoke(consumer, 200L);
    }
  }

  /** consume TOPIC:PARTITION:COUNT...: reads the partitions from their beginning, and prints a line for each record. */
  static void consume(String brokers, List<String> wanted) throws Exception {
    Properties properties = properties(brokers);
    properties.put("enable.auto.commit", "false");
    properties.put("key.deserializer", "org.apache.kafka.common.serialization.ByteArrayDeserializer");
    properties.put("value.deserializer", "org.apache.kafka.common.serialization.ByteArrayDeserializer");
    // Less than a partition holds, so that several fetches begin in the middle of what is stored.
    properties.put("max.partition.fetch.bytes", "20000");
    KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(properties);
    List<TopicPartition> partitions = new ArrayList<>();
    int missing = 0;
    for (String one : wanted) {
      String[] parts = one.split(":");
      partitions.add(new TopicPartition(parts[0], Integer.parseInt(parts[1])));
      missing += Integer.parseInt(parts[2]);
    }
    consumer.assign(partitions);
    for (TopicPartition partition : partitions) consumer.seek(partition, 0);
    StringBuilder lines = new StringBuilder();
    long deadline = System.currentTimeMillis() + 60_000;
    while (missing > 0 && System.currentTimeMillis() < deadline) {
      for (ConsumerRecord<byte[], byte[]> record : poll(consumer)) {
        String value = text(record.value());
        lines.append(record.topic()).append(' ').append(record.partition()).append(' ').append(record.offset())
            .append(' ').append(text(record.key())).append(' ').append(value.length()).append(' ')
            .append(value.hashCode()).append('\n');
        missing--;
      }
    }
    System.out.print(lines);
    consumer.close();
    if (missing > 0) throw new IllegalStateException(missing + " records did not come");
  }

  /** group TOPIC GROUP PROTOCOL COUNT: reads records as a member of a group, commits, and prints how many came. */
  static void group(String brokers, List<String> wanted) throws Exception {
    Properties properties = properties(brokers);
    properties.put("group.id", wanted.get(1));
    if (!wanted.get(2).equals("classic")) properties.put("group.protocol", wanted.get(2));
    properties.put("enable.auto.commit", "false");
    properties.put("auto.offset.reset", "earliest");
    properties.put("key.deserializer", "org.apache.kafka.common.serialization.ByteArrayDeserializer");
    properties.put("value.deserializer", "org.apache.kafka.common.serialization.ByteArrayDeserializer");
    KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(properties);
    consumer.subscribe(Collections.singletonList(wanted.get(0)));
    int missing = Integer.parseInt(wanted.get(3));
    long deadline = System.currentTimeMillis() + 60_000;
    while (missing > 0 && System.currentTimeMillis() < deadline) missing -= poll(consumer).count();
    consumer.commitSync();
    consumer.close();
    System.out.println(Integer.parseInt(wanted.get(3)) - missing);
  }

  public static void main(String[] arguments) throws Exception {
    List<String> rest = Arrays.asList(arguments).subList(2, arguments.length);
    switch (arguments[1]) {
      case "produce": produce(arguments[0], rest.get(0), rest.subList(1, rest.size())); break;
      case "consume": consume(arguments[0], rest); break;
      case "group": group(arguments[0], rest); break;
      default: throw new IllegalArgumentException(arguments[1]);
    }
    System.out.flush();
  }
}
