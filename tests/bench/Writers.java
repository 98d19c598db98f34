import java.io.StringReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Properties;
import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Kafka's Java producers, for disks.py. One JVM serves all runs, so that it stays warm. A line of the input is a run:
 * KEY=VALUE for the options of the workload and the producer's settings, separated by tabs. The output is a line when
 * the producers are ready, and one with the acknowledged records and their p50 and p99 in ms when the time is up.
 */
public final class Writers {
    private static final int RECORD_BYTES = 1024;
    private static final byte[][] VALUES = new byte[512][RECORD_BYTES];

    private final Properties options = new Properties();
    private final AtomicLong acknowledged = new AtomicLong();
    private final long[] latencies = new long[1 << 17];
    private volatile boolean stopped;

    private int number(String key) {
        return Integer.parseInt(options.getProperty(key, "0"));
    }

    private void fail(Exception error) {
        if (!stopped) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }

    /** With a rate, latency counts from the time at which a record was due. */
    private void write(KafkaProducer<byte[], byte[]> producer) {
        String topic = options.getProperty("topic");
        long rate = number("rate");
        boolean keyed = number("keyed") > 0;
        boolean single = number("single") > 0;
        long began = System.nanoTime();
        try {
            for (long n = 0; !stopped; n++) {
                long due = rate > 0 ? began + n * 1_000_000_000 / rate : System.nanoTime();
                while (rate > 0 && System.nanoTime() < due) {
                    LockSupport.parkNanos(due - System.nanoTime());
                }
                byte[] key = keyed ? Long.toString(n).getBytes() : null;
                byte[] value = VALUES[(int) (n % VALUES.length)];
                producer.send(new ProducerRecord<>(topic, key, value), (metadata, error) -> {
                    if (error != null) {
                        fail(error);
                    } else {
                        latencies[(int) (acknowledged.getAndIncrement() % latencies.length)] = System.nanoTime() - due;
                    }
                });
                if (single) {
                    producer.flush();
                }
            }
        } catch (RuntimeException error) {
            fail(error);
        }
    }

    private void run(String line) throws Exception {
        options.load(new StringReader(line.replace('\t', '\n')));
        List<KafkaProducer<byte[], byte[]>> producers = new ArrayList<>();
        for (int i = 0; i < number("producers"); i++) {
            producers.add(new KafkaProducer<>(options, new ByteArraySerializer(), new ByteArraySerializer()));
            producers.get(i).send(new ProducerRecord<>(options.getProperty("topic"), VALUES[0])).get();
        }
        System.out.println("ready");
        producers.forEach(producer -> new Thread(() -> write(producer)).start());
        Thread.sleep(number("ms"));
        stopped = true;
        producers.forEach(producer -> producer.close(Duration.ZERO));
        long[] sorted = Arrays.stream(latencies).filter(one -> one > 0).sorted().toArray();
        System.out.println(acknowledged + " " + sorted[sorted.length / 2] / 1e6 + " "
            + sorted[sorted.length * 99 / 100] / 1e6);
    }

    public static void main(String[] arguments) throws Exception {
        Random random = new Random(1);
        for (byte[] value : VALUES) {
            random.nextBytes(value);
            Arrays.fill(value, 0, RECORD_BYTES / 2, (byte) 'x'); // compresses to a half
        }
        for (Scanner input = new Scanner(System.in); input.hasNextLine();) {
            new Writers().run(input.nextLine());
        }
    }
}
