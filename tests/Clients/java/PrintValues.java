import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;

/** Prints the values of some topics with the defaults of Kafka Streams. Arguments: BOOTSTRAP STATE-DIR TOPIC... */
public final class PrintValues {
    public static void main(String[] args) {
        var settings = new Properties();
        settings.put("bootstrap.servers", args[0]);
        settings.put("application.id", "print-values");
        settings.put("state.dir", args[1]);
        var builder = new StreamsBuilder();
        builder.stream(List.of(args).subList(2, args.length), Consumed.with(Serdes.String(), Serdes.String()))
            .foreach((key, value) -> System.out.println(value));
        new KafkaStreams(builder.build(), settings).start();
    }
}
