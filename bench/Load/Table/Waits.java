import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Runs Kafka's producer with its default settings, and writes one record after another to each of three partitions.
 * An input line "BOOTSTRAP TOPIC MILLIS" starts a producer, which prints "ready". After the next line it writes each
 * partition once more, and prints the longest wait in ms. A wait of MILLIS ends the partition's writes.
 */
public class Waits {
    static volatile boolean isEnding;

    public static void main(String[] arguments) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        var threads = Executors.newCachedThreadPool();
        for (String line; (line = input.readLine()) != null;) {
            var words = line.split(" ");
            var text = new StringSerializer();
            var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", words[0]), text, text);
            var records = IntStream.range(0, 3).mapToObj(at -> new ProducerRecord<>(words[1], at, "", "")).toList();
            for (var record : records)
                producer.send(record).get();
            isEnding = false;
            long limit = Long.parseLong(words[2]), longest = 0;
            var waits = records.stream().map(record -> threads.submit(() -> write(producer, record, limit))).toList();
            System.out.println("ready");
            input.readLine();
            isEnding = true;
            for (Future<Long> wait : waits)
                longest = Math.max(longest, wait.get());
            producer.close(Duration.ZERO);
            System.out.println(longest);
        }
    }

    static long write(KafkaProducer<String, String> producer, ProducerRecord<String, String> record, long limit)
            throws Exception {
        long longest = 0, next = 1;
        for (var isLast = false; !isLast; Thread.sleep(10)) {
            isLast = isEnding;
            var began = System.nanoTime();
            try {
                var offset = producer.send(record).get(limit, TimeUnit.MILLISECONDS).offset();
                if (offset != next++)
                    throw new IllegalStateException("A record is lost or repeated before the offset " + offset);
            } catch (TimeoutException e) {
                return limit;
            }
            longest = Math.max(longest, (System.nanoTime() - began) / 1_000_000);
        }
        return longest;
    }
}
