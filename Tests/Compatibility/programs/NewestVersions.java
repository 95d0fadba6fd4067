import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.serialization.*;

/** The requests that are new in the client of Kafka 4.4. Each step prints one line. */
public class NewestVersions {
  public static void main(String[] arguments) throws Exception {
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", arguments[1]))) {
      if (arguments[0].equals("unregister")) print(admin.unregisterController(Integer.parseInt(arguments[2])).all());
      else commitAndDelete(admin, arguments[1], arguments[2]);
    }
  }

  static void print(Future<?> result) throws InterruptedException {
    try {
      result.get();
      System.out.println("done");
    } catch (ExecutionException failure) {
      System.out.println(failure.getCause().getClass().getSimpleName() + ": " + failure.getCause().getMessage());
    }
  }

  @SuppressWarnings("removal")
  static void commitAndDelete(Admin admin, String brokers, String name) throws Exception {
    Map<String, Object> configs = Map.of("bootstrap.servers", brokers, "group.id", name, "group.protocol", "consumer", "transactional.id", name,
        "enable.auto.commit", "false");
    TopicPartition partition = new TopicPartition(name, 0);
    try (var producer = new KafkaProducer<>(configs, new StringSerializer(), new StringSerializer());
         var consumer = new KafkaConsumer<>(configs, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(name));
      while (consumer.assignment().isEmpty()) consumer.poll(Duration.ofMillis(100));
      ConsumerGroupMetadata member = consumer.groupMetadata();
      producer.initTransactions();
      long offset = 1;
      for (var group : List.of(member, new ConsumerGroupMetadata(name, member.generationId() + 1, member.memberId(), Optional.empty()),
                               new ConsumerGroupMetadata(name + "-none", 1, "m", Optional.empty()))) {
        producer.beginTransaction();
        // The client sends topic ids only if it knows them.
        producer.send(new ProducerRecord<>(name, "value")).get();
        try {
          producer.sendOffsetsToTransaction(Map.of(partition, new OffsetAndMetadata(offset++)), group);
          producer.commitTransaction();
          System.out.println("committed");
        } catch (CommitFailedException failure) {
          System.out.println(failure.getMessage());
          producer.abortTransaction();
        }
      }
      System.out.println(consumer.committed(Set.of(partition)).get(partition).offset());
      print(admin.deleteConsumerGroups(List.of(name)).all());
    }
    print(admin.deleteConsumerGroups(List.of(name)).all());
    print(admin.deleteConsumerGroups(List.of(name)).all());
  }
}
