import java.nio.file.Files;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Repartitioned;

/** A member of one kind of group in Sequences. It reads on a thread of its own, and keeps its failure. */
final class SequenceMember {
    private static final Duration POLL = Duration.ofMillis(50);

    final String kind;
    volatile ConsumerGroupMetadata metadata;
    volatile int partitions;

    private final Map<String, Object> settings;
    private final String prefix;
    private final List<String> topics;
    private final CountDownLatch leaving = new CountDownLatch(1);
    private final Thread thread = new Thread(this::work);
    private volatile Throwable failure;

    SequenceMember(Map<String, Object> common, String prefix, String kind) {
        this.kind = kind;
        this.prefix = prefix;
        topics = List.of(prefix + "lasting", prefix + "passing");
        settings = new HashMap<>(common);
        settings.put("fetch.max.wait.ms", 100);
        thread.start();
    }

    void check() throws ExecutionException {
        if (failure != null)
            throw new ExecutionException(failure);
    }

    void stop() {
        leaving.countDown();
    }

    void leave() throws Exception {
        stop();
        thread.join();
        check();
    }

    private void work() {
        try {
            switch (kind) {
                case "share" -> share();
                case "streams" -> stream();
                default -> consume();
            }
        } catch (Exception thrown) {
            failure = thrown;
        }
    }

    private void consume() {
        settings.putAll(Map.of("group.id", prefix + kind, "group.protocol", kind, "auto.offset.reset", "earliest"));
        if (kind.equals("classic")) {
            settings.putAll(Map.of("heartbeat.interval.ms", 100, "session.timeout.ms", 10_000));

            // Before it rejoins, this client retries the automatic commit of a deleted topic for minutes.
            settings.put("enable.auto.commit", false);
        }
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(topics);
            do {
                consumer.poll(POLL);
                metadata = consumer.groupMetadata();
                partitions = consumer.assignment().size();
            } while (leaving.getCount() > 0);
        }
    }

    /** Only the acknowledgements of the lasting topic must succeed. */
    private void share() {
        settings.put("group.id", prefix + kind);
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.setAcknowledgementCommitCallback((offsets, refusal) -> {
                if (refusal != null && offsets.keySet().stream().anyMatch(id -> id.topic().equals(topics.get(0))))
                    failure = refusal;
            });
            consumer.subscribe(topics);
            do {
                consumer.poll(POLL);
            } while (leaving.getCount() > 0);
        }
    }

    /** The repartition topic makes the coordinator create a topic. */
    private void stream() throws Exception {
        var builder = new StreamsBuilder();
        builder.stream(topics.get(0), Consumed.with(Serdes.String(), Serdes.String()))
            .repartition(Repartitioned.with(Serdes.String(), Serdes.String()).withNumberOfPartitions(1))
            .foreach((key, value) -> { });
        var state = Files.createTempDirectory("streams-").toFile();
        var properties = new Properties();
        properties.putAll(settings);
        properties.putAll(
            Map.of("application.id", prefix + kind, "group.protocol", kind, "state.dir", state.getPath()));
        var streams = new KafkaStreams(builder.build(), properties);
        try {
            streams.setUncaughtExceptionHandler(thrown -> {
                failure = thrown;
                return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
            });
            streams.start();
            leaving.await();
        } finally {
            streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
            Utils.delete(state);
        }
    }
}
