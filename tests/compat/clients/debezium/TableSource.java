import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaBuilder;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.errors.ConnectException;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;

/**
 * A JDBC source that polls the table `items` for rows with a higher id than the last one it has read. That id is its offset in Connect.
 * It stands in for the JDBC sources of Confluent and Aiven. Its settings are `url` and `topic`.
 */
public final class TableSource extends SourceConnector {
    private Map<String, String> settings;

    @Override public String version() { return "1"; }
    @Override public ConfigDef config() { return new ConfigDef(); }
    @Override public void start(Map<String, String> settings) { this.settings = settings; }
    @Override public Class<? extends Task> taskClass() { return Poller.class; }
    @Override public List<Map<String, String>> taskConfigs(int count) { return List.of(settings); }
    @Override public void stop() {}

    public static final class Poller extends SourceTask {
        private static final long POLL_INTERVAL_MS = 200;
        private static final Map<String, String> TABLE = Map.of("table", "items");
        private static final Schema ROW = SchemaBuilder.struct().field("id", Schema.INT64_SCHEMA).field("name", Schema.STRING_SCHEMA).build();

        private String url, topic;
        private long lastId;

        @Override public String version() { return "1"; }
        @Override public void stop() {}

        @Override
        public void start(Map<String, String> settings) {
            url = settings.get("url");
            topic = settings.get("topic");
            Map<String, Object> stored = context.offsetStorageReader().offset(TABLE);
            lastId = stored == null ? 0 : (Long) stored.get("id");
        }

        @Override
        public List<SourceRecord> poll() throws InterruptedException {
            Thread.sleep(POLL_INTERVAL_MS);
            List<SourceRecord> records = new ArrayList<>();
            try (var database = DriverManager.getConnection(url, "root", "");
                 var rows = database.createStatement().executeQuery("SELECT id, name FROM items WHERE id > " + lastId + " ORDER BY id")) {
                while (rows.next()) {
                    lastId = rows.getLong("id");
                    Struct row = new Struct(ROW).put("id", lastId).put("name", rows.getString("name"));
                    records.add(new SourceRecord(TABLE, Map.of("id", lastId), topic, Schema.INT64_SCHEMA, lastId, ROW, row));
                }
            } catch (SQLException failure) {
                throw new ConnectException(failure);
            }
            return records;
        }
    }
}
