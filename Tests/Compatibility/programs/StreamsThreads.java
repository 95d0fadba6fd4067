import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.consumer.internals.*;
import org.apache.kafka.clients.consumer.internals.StreamsRebalanceData.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/**
 * An application in a streams group, on the consumer that Kafka Streams uses for `group.protocol=streams`. Subtopology
 * 0 copies a topic to a repartition topic, and subtopology 1 reads that and has a changelog.
 *
 * <p>Arguments: brokers, group id, a source topic with three partitions. The group must have one standby replica.
 */
public class StreamsThreads {
  static final int RECORDS = 60;
  static final Map<TaskId, Member> runners = new ConcurrentHashMap<>();
  static final Queue<String> arrived = new ConcurrentLinkedQueue<>();
  static volatile Throwable failure;
  static String brokers, group, source, repartition;
  static KafkaProducer<String, String> producer;

  static class Member extends Thread implements StreamsRebalanceListener {
    final StreamsRebalanceData data;
    volatile Assignment tasks = Assignment.EMPTY;
    volatile boolean isStopping;

    Member(String host) throws Exception {
      super(host);
      var derived = new TopicInfo(Optional.empty(), Optional.of((short) 1), Map.of());
      var compacted = new TopicInfo(Optional.empty(), Optional.of((short) 1), Map.of("cleanup.policy", "compact"));
      var topology = Map.of(
          "0", new Subtopology(Set.of(source), Set.of(repartition), Map.of(), Map.of(), List.of()),
          "1", new Subtopology(Set.of(), Set.of(), Map.of(repartition, derived), Map.of(group + "-changelog", compacted), List.of()));
      // Release 4.4 has two more parameters, for the task offsets.
      Supplier<Map<TaskId, Long>> offsets = Map::of;
      Object[] arguments = {
        UUID.randomUUID(), Optional.of(new HostInfo(host, 8080)), Optional.empty(), topology, Map.of(), offsets, offsets};
      var constructor = StreamsRebalanceData.class.getConstructors()[0];
      data = (StreamsRebalanceData) constructor.newInstance(Arrays.copyOf(arguments, constructor.getParameterCount()));
      setDaemon(true);
      start();
    }

    public void run() {
      var config = new ConsumerConfig(Map.of(
          "bootstrap.servers", brokers, "group.id", group, "group.protocol", "consumer", "auto.offset.reset", "earliest",
          "enable.auto.commit", false, "allow.auto.create.topics", false,
          "key.deserializer", StringDeserializer.class, "value.deserializer", StringDeserializer.class));
      try (var consumer = new AsyncKafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer(), Optional.of(data))) {
        consumer.subscribe(List.of(source, repartition), this);
        while (!isStopping) {
          var records = consumer.poll(Duration.ofMillis(20));
          for (var record : records.records(source)) producer.send(new ProducerRecord<>(repartition, record.key(), record.value()));
          if (records.isEmpty()) continue;
          producer.flush();
          consumer.commitSync();
          for (var record : records.records(repartition)) arrived.add(record.value());
        }
      } catch (Throwable error) {
        failure = error;
      }
    }

    public void onTasksAssigned(Assignment assignment) {
      for (TaskId task : assignment.activeTasks()) {
        Member other = runners.put(task, this);
        if (other != null && other != this) failure = new AssertionError(task + " runs twice");
      }
      data.setReconciledAssignment(assignment);
      tasks = assignment;
    }

    public void onTasksRevoked(Set<TaskId> revoked) {
      for (TaskId task : revoked) runners.remove(task, this);
    }

    public void onAllTasksLost() {
      runners.values().removeIf(member -> member == this);
      data.setReconciledAssignment(Assignment.EMPTY);
    }

    void leave() throws Exception {
      isStopping = true;
      join();
    }
  }

  static void await(String what, BooleanSupplier condition) throws Exception {
    for (int tries = 0; failure == null && !condition.getAsBoolean(); tries++) {
      if (tries == 600) throw new AssertionError("not true: " + what + "; " + runners + ", " + arrived.size() + " records");
      Thread.sleep(100);
    }
    if (failure != null) throw new AssertionError("before " + what, failure);
    System.out.println(what);
  }

  public static void main(String[] arguments) throws Exception {
    brokers = arguments[0];
    group = arguments[1];
    source = arguments[2];
    repartition = group + "-repartition";
    Map<String, Object> settings = Map.of("bootstrap.servers", brokers);
    try (var admin = Admin.create(settings); var own = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      producer = own;
      Member first = new Member("first");
      await("one member has all tasks", () -> first.tasks.activeTasks().size() == 6);
      Member second = new Member("second");
      await("two members share tasks and standbys", () -> first.tasks.activeTasks().size() == 3 && second.tasks.activeTasks().size() == 3
          && first.tasks.standbyTasks().size() + second.tasks.standbyTasks().size() == 3);
      await("the first knows the partitions of the second", () -> {
        var known = first.data.partitionsByHost().get(new HostInfo("second", 8080));
        return known != null && known.activePartitions().size() == 3;
      });
      for (int index = 0; index < RECORDS; index++) producer.send(new ProducerRecord<>(source, "key-" + index, "" + index));
      await("all records have arrived", () -> arrived.size() >= RECORDS);
      var description = admin.describeStreamsGroups(List.of(group)).all().get().get(group);
      System.out.println(description.members().size() + " members, " + description.subtopologies().size() + " subtopologies");
      second.leave();
      await("one member has all tasks", () -> first.tasks.activeTasks().size() == 6);
      first.leave();
      var offsets = admin.listStreamsGroupOffsets(Map.of(group, new ListStreamsGroupOffsetsSpec())).all().get().get(group);
      System.out.println(new HashSet<>(arrived).size() + " of " + arrived.size() + " records are different, "
          + offsets.values().stream().mapToLong(offset -> offset.offset()).sum() + " are committed");
    }
  }
}
