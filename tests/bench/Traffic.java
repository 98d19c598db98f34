import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Kafka's Java producer at full speed, for versus_kafka.py. One JVM serves all runs, so that it stays warm. A line of
 * the input is a run: a topic, the seconds of the ramp and of the window, and KEY=VALUE for each setting, separated by
 * tabs. The output has the acknowledged bytes at both ends of the window, and a third line when the producer is closed.
 */
public final class Traffic {
    private static final int RECORD_BYTES = 1024;

    private static void run(String[] words) throws Exception {
        Properties settings = new Properties();
        for (int i = 3; i < words.length; i++) {
            String[] setting = words[i].split("=", 2);
            settings.put(setting[0], setting[1]);
        }
        byte[] value = new byte[RECORD_BYTES];
        new Random().nextBytes(value);
        AtomicLong acknowledged = new AtomicLong();
        AtomicReference<Exception> failure = new AtomicReference<>();
        KafkaProducer<byte[], byte[]> producer =
            new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
        for (int phase = 1; phase <= 2; phase++) {
            long before = acknowledged.get();
            long until = System.nanoTime() + (long) (Double.parseDouble(words[phase]) * 1e9);
            while (System.nanoTime() < until || acknowledged.get() == before) {
                producer.send(new ProducerRecord<>(words[0], value), (metadata, error) -> {
                    if (error == null) {
                        acknowledged.addAndGet(RECORD_BYTES);
                    } else {
                        failure.set(error);
                    }
                });
                if (failure.get() != null) {
                    throw failure.get();
                }
            }
            System.out.println(acknowledged.get());
        }
        producer.close(Duration.ZERO);
        System.out.println("closed");
    }

    public static void main(String[] arguments) throws Exception {
        BufferedReader reader = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = reader.readLine(); line != null; line = reader.readLine()) {
            run(line.split("\t"));
        }
    }

    private Traffic() {
    }
}
