import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Share consumers that run until their standard input ends: BOOTSTRAP GROUP TOPIC MODE...
 *
 * <p>There is one for each acquire mode in the arguments. The value of a record says what to do with it: `release` always,
 * `reject`, `renew` once, or else accept. They print `got PARTITION OFFSET COUNT VALUE` for each delivery, and `stored PARTITION
 * OFFSET` for each acknowledgement that was answered without an error.
 */
public class ShareWorkers {
    private static volatile boolean mustEnd;

    public static void main(String[] arguments) throws Exception {
        for (int index = 3; index < arguments.length; index++) {
            Properties configs = new Properties();
            configs.putAll(Map.of("bootstrap.servers", arguments[0], "group.id", arguments[1], "max.poll.records", "20",
                "share.acknowledgement.mode", "explicit", "share.acquire.mode", arguments[index]));
            Thread thread = new Thread(() -> work(configs, arguments[2]));
            thread.setUncaughtExceptionHandler((failed, error) -> {
                error.printStackTrace();
                Runtime.getRuntime().halt(1);
            });
            thread.start();
        }
        System.in.readAllBytes();
        mustEnd = true;
    }

    private static void work(Properties configs, String topic) {
        try (var consumer = new KafkaShareConsumer<>(configs, new StringDeserializer(), new StringDeserializer())) {
            consumer.setAcknowledgementCommitCallback((offsets, error) -> offsets.forEach((partition, all) -> {
                for (long offset : all) System.out.println((error == null ? "stored " : "failed ") + partition.partition() + " " + offset);
            }));
            consumer.subscribe(List.of(topic));
            String renewed = "";
            while (!mustEnd) {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(200))) {
                    String delivery = record.partition() + " " + record.offset() + " " + record.deliveryCount().orElseThrow();
                    System.out.println("got " + delivery + " " + record.value());
                    consumer.acknowledge(record, switch (record.value()) {
                        case "release" -> AcknowledgeType.RELEASE;
                        case "reject" -> AcknowledgeType.REJECT;
                        case "renew" -> renewed.equals(delivery) ? AcknowledgeType.ACCEPT : AcknowledgeType.RENEW;
                        default -> AcknowledgeType.ACCEPT;
                    });
                    if (record.value().equals("renew")) renewed = delivery;
                }
            }
        }
    }
}
