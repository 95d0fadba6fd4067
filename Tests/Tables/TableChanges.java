import java.io.IOException;
import java.util.*;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.errors.ConnectException;
import org.apache.kafka.connect.source.*;

/** Stands in for Debezium, with its configs, topics and envelopes. It polls the table `orders (id, item)` with psql. */
public class TableChanges extends SourceConnector {
    private Map<String, String> configs;

    public String version() { return "1"; }
    public ConfigDef config() { return new ConfigDef(); }
    public void start(Map<String, String> configs) { this.configs = configs; }
    public void stop() {}
    public Class<? extends Task> taskClass() { return Poller.class; }
    public List<Map<String, String>> taskConfigs(int count) { return List.of(configs); }

    public static class Poller extends SourceTask {
        private static final Schema KEY = SchemaBuilder.struct().name("orders.Key").field("id", Schema.INT32_SCHEMA).build();
        private static final Schema ROW = SchemaBuilder.struct().name("orders.Value").optional()
            .field("id", Schema.INT32_SCHEMA).field("item", Schema.OPTIONAL_STRING_SCHEMA).build();
        private static final Schema ENVELOPE = SchemaBuilder.struct().name("orders.Envelope")
            .field("before", ROW).field("after", ROW).field("op", Schema.STRING_SCHEMA).build();
        private Map<String, String> configs;
        private Map<Integer, String> known = Map.of();

        public String version() { return "1"; }
        public void stop() {}

        public void start(Map<String, String> configs) {
            this.configs = configs;
            // Like Debezium, this needs wal_level=logical and the right to replicate.
            query("SELECT pg_create_logical_replication_slot('temporary', '" + configs.get("plugin.name") + "', true)");
        }

        public List<SourceRecord> poll() throws InterruptedException {
            Thread.sleep(500);
            Map<Integer, String> rows = new HashMap<>();
            for (String line : query("SELECT id, item FROM " + configs.get("table.include.list"))) {
                rows.put(Integer.valueOf(line.split("\\|")[0]), line.split("\\|")[1]);
            }
            List<SourceRecord> records = new ArrayList<>();
            Set<Integer> ids = new TreeSet<>(known.keySet());
            ids.addAll(rows.keySet());
            for (int id : ids) {
                String before = known.get(id), after = rows.get(id);
                if (Objects.equals(before, after)) continue;
                Struct change = new Struct(ENVELOPE).put("before", row(id, before)).put("after", row(id, after))
                    .put("op", before == null ? "c" : after == null ? "d" : "u");
                String topic = configs.get("topic.prefix") + "." + configs.get("table.include.list");
                records.add(new SourceRecord(null, null, topic, KEY, new Struct(KEY).put("id", id), ENVELOPE, change));
            }
            known = rows;
            String heartbeats = "__debezium-heartbeat." + configs.get("topic.prefix");
            records.add(new SourceRecord(null, null, heartbeats, Schema.INT64_SCHEMA, System.currentTimeMillis()));
            return records;
        }

        private static Struct row(int id, String item) {
            return item == null ? null : new Struct(ROW).put("id", id).put("item", item);
        }

        private List<String> query(String statement) {
            ProcessBuilder psql = new ProcessBuilder("psql", "-XAtwc", statement).redirectErrorStream(true);
            Map.of("PGHOST", "hostname", "PGPORT", "port", "PGSSLMODE", "sslmode", "PGDATABASE", "dbname", "PGUSER", "user",
                    "PGPASSWORD", "password")
                .forEach((variable, key) -> psql.environment().put(variable, configs.get("database." + key)));
            try {
                Process process = psql.start();
                String output = new String(process.getInputStream().readAllBytes());
                if (process.waitFor() != 0) throw new ConnectException(output);
                return output.lines().toList();
            } catch (IOException | InterruptedException error) {
                throw new ConnectException(error);
            }
        }
    }
}
