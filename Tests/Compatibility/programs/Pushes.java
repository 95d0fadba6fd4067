import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/**
 * A producer and a consumer that run between two commands, so that they push their metrics meanwhile.
 *
 * `start BROKERS TOPIC` writes and reads seven records, and prints the instance ids. `poll` lets the consumer work. `close` ends both.
 */
public class Pushes {
  static Producer<String, String> producer;
  static Consumer<String, String> consumer;

  public static void main(String[] arguments) throws Exception {
    switch (arguments[0]) {
      case "start" -> start(arguments[1], arguments[2]);
      case "poll" -> consumer.poll(Duration.ofMillis(200));
      default -> {
        producer.close();
        consumer.close();
      }
    }
  }

  static void start(String brokers, String topic) throws Exception {
    Map<String, Object> configs = Map.of("bootstrap.servers", brokers, "client.id", topic, "group.id", topic, "auto.offset.reset", "earliest");
    producer = new KafkaProducer<>(configs, new StringSerializer(), new StringSerializer());
    for (int i = 0; i < 7; i++) producer.send(new ProducerRecord<>(topic, "value")).get();
    consumer = new KafkaConsumer<>(configs, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(topic));
    for (int count = 0; count < 7; ) count += consumer.poll(Duration.ofMillis(100)).count();
    System.out.println(producer.clientInstanceId(Duration.ofMinutes(1)) + " " + consumer.clientInstanceId(Duration.ofMinutes(1)));
  }
}
