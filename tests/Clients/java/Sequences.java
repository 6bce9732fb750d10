import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.GroupIdNotFoundException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Runs the sequences of Sequence.cs without pauses: Sequences BOOTSTRAP THREADS. An input line has a prefix for names
 * and then steps, separated by tabs. Its output line has the prefix and each step's result. A step that fails has "!"
 * and the error as its result, and is the last.
 */
public final class Sequences {
    private static final String NONE = "-";
    private static final String END_MARK = "0";
    private static final Duration LIMIT = Duration.ofSeconds(60);

    private final Map<String, Object> settings;
    private final Admin admin;
    private final String prefix;
    private final Map<String, KafkaProducer<String, String>> producers = new HashMap<>();
    private final Map<String, KafkaConsumer<String, String>> readers = new HashMap<>();
    private final Map<String, SequenceMember> members = new HashMap<>();

    private record Step(
        String operation, String client, String group, String member, String topic, int partition, int partitions,
        int value) {
        static Step parse(String text) {
            String[] words = text.split(" ");
            return new Step(words[0], words[1], words[2], words[3], words[4], Integer.parseInt(words[5]),
                Integer.parseInt(words[6]), Integer.parseInt(words[7]));
        }
    }

    private Sequences(Map<String, Object> settings, Admin admin, String prefix) {
        this.settings = settings;
        this.admin = admin;
        this.prefix = prefix;
    }

    public static void main(String[] args) throws Exception {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", args[0], "retry.backoff.ms", "10", "retry.backoff.max.ms", "200",
            "metadata.max.age.ms", "300", "enable.metrics.push", "false", "metric.reporters", "");
        var threads = Executors.newFixedThreadPool(Integer.parseInt(args[1]));
        try (Admin admin = Admin.create(settings)) {
            new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> threads.execute(() -> {
                List<String> words = List.of(line.split("\t"));
                var results = new Sequences(settings, admin, words.get(0)).run(words.subList(1, words.size()));
                System.out.println(words.get(0) + "\t" + String.join("\t", results));
            }));
            threads.shutdown();
            threads.awaitTermination(1, TimeUnit.DAYS);
        }
        System.exit(0);
    }

    private List<String> run(List<String> texts) {
        var results = new ArrayList<String>();
        try {
            for (Step step : texts.stream().map(Step::parse).toList())
                results.add(run(step));
        } catch (Exception failure) {
            Throwable cause = failure;
            while (cause.getCause() != null)
                cause = cause.getCause();
            results.add(("!" + cause.getClass().getSimpleName() + ": " + cause.getMessage()).replaceAll("\\s", " "));
        }
        members.values().forEach(SequenceMember::stop);
        producers.values().forEach(producer -> producer.close(Duration.ZERO));
        readers.values().forEach(KafkaConsumer::close);
        return results;
    }

    private String run(Step step) throws Exception {
        String topic = prefix + step.topic;
        var partition = new TopicPartition(topic, step.partition);
        var producer = producers.get(step.client);
        switch (step.operation) {
            case "Create" -> admin.createTopics(List.of(new NewTopic(topic, step.partitions, (short) 1))).all().get();
            case "Grow" -> admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(step.partitions))).all().get();
            case "Delete" -> admin.deleteTopics(List.of(topic)).all().get();
            case "Init" -> init(step, producer);
            case "Begin" -> producer.beginTransaction();
            case "Send" -> producer.send(new ProducerRecord<>(topic, step.partition, null, "" + step.value));
            case "Flush" -> producer.flush();
            case "Offsets" -> producer.sendOffsetsToTransaction(
                Map.of(partition, new OffsetAndMetadata(step.value)), metadata(step));
            case "Commit" -> producer.commitTransaction();
            case "Abort" -> producer.abortTransaction();
            case "Join" -> join(step);
            case "Leave" -> members.remove(step.member).leave();
            case "Settle" -> settle(step);
            case "DeleteGroup" -> deleteGroup(step.group);
            case "Fetch" -> {
                var committed = reader(step.group).committed(Set.of(partition)).get(partition);
                return committed == null ? "-1" : "" + committed.offset();
            }
            case "Read" -> {
                return read(topic, step.partitions);
            }
            default -> throw new IllegalArgumentException(step.operation);
        }
        return NONE;
    }

    private void init(Step step, KafkaProducer<String, String> former) {
        var own = new HashMap<>(settings);
        own.putAll(Map.of("transactional.id", prefix + step.client, "linger.ms", step.value));
        own.put("transaction.timeout.ms", 900_000); // On busy cores, a transaction stays open while groups settle.
        var producer = new KafkaProducer<>(own, new StringSerializer(), new StringSerializer());
        producers.put(step.client, producer);
        try {
            producer.initTransactions();
        } finally {
            if (former != null)
                former.close(Duration.ZERO);
        }
    }

    private ConsumerGroupMetadata metadata(Step step) {
        return step.member.equals(NONE) ? reader(step.group).groupMetadata() : members.get(step.member).metadata;
    }

    private KafkaConsumer<String, String> reader(String group) {
        var own = new HashMap<>(settings);
        own.putAll(Map.of("group.id", prefix + group, "enable.auto.commit", false, "fetch.max.wait.ms", 100,
            "isolation.level", "read_committed", "auto.offset.reset", "earliest"));
        return readers.computeIfAbsent(
            group, name -> new KafkaConsumer<>(own, new StringDeserializer(), new StringDeserializer()));
    }

    private String read(String topic, int partitions) throws TimeoutException {
        var reader = reader("reader");
        reader.assign(IntStream.range(0, partitions).mapToObj(index -> new TopicPartition(topic, index)).toList());
        var values = new ArrayList<String>();
        long deadline = System.nanoTime() + LIMIT.toNanos();
        while (values.stream().filter(END_MARK::equals).count() < partitions) {
            if (System.nanoTime() > deadline)
                throw new TimeoutException("only " + values + " are committed");
            reader.poll(Duration.ofMillis(100)).forEach(record -> values.add(record.value()));
        }
        return values.stream().map(Integer::valueOf).sorted().map(String::valueOf).collect(Collectors.joining(","));
    }

    private void join(Step step) throws Exception {
        if (step.group.equals("share")) {
            var earliest = new ConfigEntry("share.auto.offset.reset", "earliest");
            admin.incrementalAlterConfigs(Map.of(
                new ConfigResource(ConfigResource.Type.GROUP, prefix + step.group),
                List.of(new AlterConfigOp(earliest, AlterConfigOp.OpType.SET)))).all().get();
        }
        members.put(step.member, new SequenceMember(settings, prefix, step.group));
    }

    private void deleteGroup(String kind) throws Exception {
        var groups = List.of(prefix + kind);
        var deleted = switch (kind) {
            case "share" -> admin.deleteShareGroups(groups).all();
            case "streams" -> admin.deleteStreamsGroups(groups).all();
            default -> admin.deleteConsumerGroups(groups).all();
        };
        deleted.get();
    }

    private void settle(Step step) throws Exception {
        var wanted = new Holdings(GroupState.STABLE, step.value, step.partitions);
        long deadline = System.nanoTime() + LIMIT.toNanos();
        for (var found = describe(step.group); !wanted.equals(found); found = describe(step.group)) {
            for (SequenceMember member : members.values())
                member.check();
            if (System.nanoTime() > deadline)
                throw new TimeoutException("the group stays at " + found);
            Thread.sleep(50);
        }
    }

    private record Holdings(GroupState state, int members, long partitions) { }

    /** Returns null for a group that does not exist yet. Consumers report their partitions themselves. */
    private Holdings describe(String kind) throws Exception {
        String name = prefix + kind;
        try {
            if (kind.equals("share")) {
                var group = admin.describeShareGroups(List.of(name)).all().get().get(name);
                return new Holdings(group.groupState(), group.members().size(), group.members().stream()
                    .flatMap(member -> member.assignment().topicPartitions().stream()).distinct().count());
            }
            if (kind.equals("streams")) {
                var group = admin.describeStreamsGroups(List.of(name)).all().get().get(name);
                return new Holdings(group.groupState(), group.members().size(), group.members().stream()
                    .flatMap(member -> member.assignment().activeTasks().stream())
                    .mapToLong(tasks -> tasks.partitions().size()).sum());
            }
            var group = admin.describeConsumerGroups(List.of(name)).all().get().get(name);
            return new Holdings(group.groupState(), group.members().size(), members.values().stream()
                .filter(member -> member.kind.equals(kind)).mapToLong(member -> member.partitions).sum());
        } catch (ExecutionException failure) {
            if (failure.getCause() instanceof GroupIdNotFoundException)
                return null;
            throw failure;
        }
    }
}
