import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.sink.SinkConnector;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.sink.SinkTask;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;

/** The connectors of the tests. */
public class Numbers {
    /** Writes the numbers from 0 up to `end`, exclusive, to `topic`. It continues at its stored offset. */
    public static class Source extends SourceConnector {
        private Map<String, String> configs;

        public String version() { return "1"; }
        public ConfigDef config() { return new ConfigDef(); }
        public void start(Map<String, String> configs) { this.configs = configs; }
        public void stop() {}
        public Class<? extends Task> taskClass() { return Counter.class; }
        public List<Map<String, String>> taskConfigs(int count) { return List.of(configs); }
    }

    public static class Counter extends SourceTask {
        private static final Map<String, String> PARTITION = Map.of("name", "numbers");
        private String topic;
        private long next, end;

        public String version() { return "1"; }
        public void stop() {}

        public void start(Map<String, String> configs) {
            topic = configs.get("topic");
            end = Long.parseLong(configs.get("end"));
            Map<String, Object> offset = context.offsetStorageReader().offset(PARTITION);
            next = offset == null ? 0 : (Long) offset.get("next");
        }

        public List<SourceRecord> poll() throws InterruptedException {
            if (next >= end) {
                // Connect polls again at once.
                Thread.sleep(50);
                return null;
            }
            long first = next;
            next = Math.min(end, next + 10);
            return LongStream.range(first, next)
                .mapToObj(n -> new SourceRecord(PARTITION, Map.of("next", n + 1), topic, 0, Schema.INT64_SCHEMA, n))
                .toList();
        }
    }

    /** Appends each value to `file`, which takes `record.ms`. Without the file, it fails and quotes its secret `pin`. */
    public static class Sink extends SinkConnector {
        private Map<String, String> configs;

        public String version() { return "1"; }
        public ConfigDef config() {
            return new ConfigDef().define("pin", ConfigDef.Type.PASSWORD, null, ConfigDef.Importance.LOW, "A secret.");
        }
        public void start(Map<String, String> configs) { this.configs = configs; }
        public void stop() {}
        public Class<? extends Task> taskClass() { return Appender.class; }
        public List<Map<String, String>> taskConfigs(int count) { return Collections.nCopies(count, configs); }
    }

    public static class Appender extends SinkTask {
        private Map<String, String> configs;

        public String version() { return "1"; }
        public void start(Map<String, String> configs) { this.configs = configs; }
        public void stop() {}

        public void put(Collection<SinkRecord> records) {
            Utils.sleep(records.size() * Long.parseLong(configs.getOrDefault("record.ms", "0")));
            try {
                Files.write(Path.of(configs.get("file")), records.stream().map(record -> record.value().toString()).toList(),
                    StandardOpenOption.APPEND);
            } catch (IOException error) {
                String message = "cannot write with pin " + configs.get("pin")
                    + "x".repeat(Integer.parseInt(configs.getOrDefault("trace.bytes", "0")));
                System.err.println(message);
                throw new UncheckedIOException(message, error);
            }
        }
    }
}
