import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The live application of busy_day.py: a producer of keyed records and a group that reads them, with default settings.
 * The arguments are the bootstrap servers, the topic and the size of a record. Each line of the input sets the records
 * per second; 0 means no limit. The output line describes the time since the previous one: acknowledged records, failed
 * records, and the p50, p99 and maximum in ms from the time at which a record was due to its acknowledgement.
 */
public final class Live {
    private static final long NS_PER_SECOND = 1_000_000_000;

    private final Map<String, Object> settings;
    private final String topic;
    private List<Long> latencies = new ArrayList<>();
    private int failures;
    private volatile int rate;

    private Live(String bootstrap, String topic) {
        this.settings = Map.of("bootstrap.servers", bootstrap, "group.id", topic);
        this.topic = topic;
    }

    private synchronized void note(long dueNs, Exception error) {
        if (error == null) {
            latencies.add(System.nanoTime() - dueNs);
        } else {
            failures++;
        }
    }

    private void report() {
        List<Long> sorted;
        int failed;
        synchronized (this) {
            sorted = latencies;
            failed = failures;
            latencies = new ArrayList<>();
            failures = 0;
        }
        Collections.sort(sorted);
        StringBuilder line = new StringBuilder(sorted.size() + " " + failed);
        for (double share : new double[] {0.5, 0.99, 1}) {
            line.append(' ').append(sorted.isEmpty() ? 0 : sorted.get((int) ((sorted.size() - 1) * share)) / 1e6);
        }
        System.out.println(line);
    }

    private void write(int size) {
        byte[] value = new byte[size];
        new Random(size).nextBytes(value);
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            producer.partitionsFor(topic);
            long lastNs = System.nanoTime();
            for (long number = 0; ; number++) {
                int perSecond = rate;
                long dueNs = perSecond > 0 ? lastNs + NS_PER_SECOND / perSecond : System.nanoTime();
                for (long left; (left = dueNs - System.nanoTime()) > 0;) {
                    LockSupport.parkNanos(left);
                }
                lastNs = dueNs;
                producer.send(new ProducerRecord<>(topic, Long.toString(number).getBytes(), value),
                    (metadata, error) -> note(dueNs, error));
            }
        }
    }

    private void read() {
        try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (true) {
                consumer.poll(Duration.ofSeconds(1));
            }
        }
    }

    public static void main(String[] arguments) {
        Live live = new Live(arguments[0], arguments[1]);
        Scanner input = new Scanner(System.in);
        live.rate = input.nextInt();
        new Thread(live::read).start();
        new Thread(() -> live.write(Integer.parseInt(arguments[2]))).start();
        while (input.hasNextInt()) {
            live.rate = input.nextInt();
            live.report();
        }
        Runtime.getRuntime().halt(0);
    }
}
