import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Produces the lines of standard input, or prints a topic's records as a member of a group. See docs/clients.md. */
public final class Client {
    private static volatile boolean stopping;

    private static String env(String name) {
        return Objects.requireNonNull(System.getenv(name), name + " is not set");
    }

    private static String quote(String text) {
        return '"' + text.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
    }

    private static Properties connection() {
        var config = new Properties();
        config.put("bootstrap.servers", env("KAFKA_BOOTSTRAP"));
        config.put("security.protocol", "SASL_SSL");
        config.put("ssl.truststore.type", "PEM");
        config.put("ssl.truststore.location", env("KAFKA_CA_FILE"));
        config.put("sasl.mechanism", "SCRAM-SHA-512");
        config.put("sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required username="
                + quote(env("KAFKA_USER")) + " password=" + quote(env("KAFKA_PASSWORD")) + ";");
        // Give up on a silent node soon, and ask another for the new leader.
        config.put("request.timeout.ms", "3000");
        config.put("socket.connection.setup.timeout.ms", "3000");
        return config;
    }

    private static void produce(String topic) throws IOException {
        var config = connection();
        config.put("acks", "all");
        config.put("enable.idempotence", "true");
        var failure = new AtomicReference<Exception>();
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            String line;
            while (failure.get() == null && (line = input.readLine()) != null) {
                producer.send(new ProducerRecord<>(topic, line), (sent, error) -> failure.compareAndSet(null, error));
            }
        } // close() waits for the outcome of every record
        if (failure.get() != null) {
            throw new IOException("a record was not delivered", failure.get());
        }
    }

    private static void consume(String topic, String group) throws IOException {
        var config = connection();
        config.put("group.id", group);
        config.put("auto.offset.reset", "earliest");
        config.put("isolation.level", "read_committed"); // the default also returns aborted records
        config.put("enable.auto.commit", "false");
        var closed = new CompletableFuture<Void>();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            stopping = true;
            closed.join();
        }));
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (!stopping) {
                var records = consumer.poll(Duration.ofMillis(500));
                for (var record : records) {
                    System.out.println(record.value()); // process the record here
                }
                if (System.out.checkError()) {
                    throw new IOException("cannot write to standard output");
                }
                try {
                    consumer.commitSync(records.nextOffsets());
                } catch (CommitFailedException | RebalanceInProgressException error) {
                    System.err.println("these records may be delivered again: " + error.getMessage());
                }
            }
        } finally {
            closed.complete(null);
        }
    }

    public static void main(String[] args) throws IOException {
        if (args.length == 2 && args[0].equals("produce")) {
            produce(args[1]);
        } else if (args.length == 3 && args[0].equals("consume")) {
            consume(args[1], args[2]);
        } else {
            System.err.println("usage: Client produce TOPIC | consume TOPIC GROUP");
            System.exit(1);
        }
    }
}
