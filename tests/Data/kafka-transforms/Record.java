// Runs Apache Kafka's own transforms and converters on each line of cases.jsonl and prints the line with their result.
// With Kafka's jars on the class path: java -Duser.timezone=UTC Record.java records.json cases.jsonl
import com.fasterxml.jackson.databind.*;
import com.fasterxml.jackson.databind.node.*;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.connect.header.*;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.storage.*;
import org.apache.kafka.connect.transforms.Transformation;

public class Record {
    static final ObjectMapper JSON = new ObjectMapper();

    public static void main(String[] args) throws Exception {
        var records = JSON.readTree(Path.of(args[0]).toFile());
        for (var line : Files.readAllLines(Path.of(args[1]))) {
            var test = (ObjectNode) JSON.readTree(line);
            try {
                test.put("result", run(records.get(test.get("record").asText()), test.get("config")));
            } catch (RuntimeException failure) {
                test.put("result", "error");
            }
            System.out.println(test);
        }
    }

    @SuppressWarnings("unchecked")
    static String run(JsonNode input, JsonNode config) throws Exception {
        var reader = new JsonConverter();
        reader.configure(Map.of("replace.null.with.default", "false"), false);
        var key = reader.toConnectData("", JSON.writeValueAsBytes(input.get("key")));
        var value = reader.toConnectData("", input.get("value").isNull() ? null : JSON.writeValueAsBytes(input.get("value")));
        var record = new SourceRecord(null, null, "shop.orders", null, key.schema(), key.value(), value.schema(),
            value.value(), 1703980805007L, new ConnectHeaders().addString("h", "x"));
        for (var name : config.get("transforms").asText().split(",")) {
            if (name.isEmpty()) continue;
            var transform = (Transformation<SourceRecord>) make(config, "transforms." + name + ".type", null);
            transform.configure(below(config, "transforms." + name + "."));
            if ((record = transform.apply(record)) == null) return "dropped";
        }
        var keys = (Converter) make(config, "key.converter", JsonConverter.class);
        keys.configure(below(config, "key.converter."), true);
        var values = (Converter) make(config, "value.converter", JsonConverter.class);
        values.configure(below(config, "value.converter."), false);
        var headers = (HeaderConverter) make(config, "header.converter", SimpleHeaderConverter.class);
        headers.configure(Map.of("converter.type", "header"));
        var result = record.topic() + " " + text(keys.fromConnectData("", record.keySchema(), record.key()))
            + " " + text(values.fromConnectData("", record.valueSchema(), record.value()));
        for (var header : record.headers())
            result += " " + header.key() + "=" + text(headers.fromConnectHeader("", "", header.schema(), header.value()));
        return result;
    }

    static Object make(JsonNode config, String key, Class<?> standard) throws Exception {
        return (config.has(key) ? Class.forName(config.get(key).asText()) : standard).getConstructor().newInstance();
    }

    static Map<String, String> below(JsonNode config, String prefix) {
        var found = new HashMap<String, String>();
        config.fields().forEachRemaining(p -> {
            if (p.getKey().startsWith(prefix)) found.put(p.getKey().substring(prefix.length()), p.getValue().asText());
        });
        return found;
    }

    static String text(byte[] bytes) { return bytes == null ? "(none)" : new String(bytes); }
}
