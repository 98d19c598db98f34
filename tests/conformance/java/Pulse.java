import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Works with default settings until it is killed, and prints the partition of each record that is acknowledged or
 * received. A producer writes to each of six partitions five times a second. NAME is a consumer's group.
 *
 * <pre>Pulse consume|produce BOOTSTRAP TOPIC NAME</pre>
 */
public final class Pulse {
    private static final int PARTITIONS = 6;

    private static void consume(Properties properties, String topic) {
        try (var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (true) {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> System.out.println(record.partition()));
            }
        }
    }

    private static void produce(Properties properties, String topic, String value) throws InterruptedException {
        try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) {
            while (true) {
                for (int partition = 0; partition < PARTITIONS; partition++) {
                    producer.send(new ProducerRecord<>(topic, partition, null, value),
                                  (data, error) -> System.out.println(error != null ? "failed " + error : data.partition()));
                }
                Thread.sleep(200);
            }
        }
    }

    public static void main(String[] arguments) throws InterruptedException {
        Properties properties = new Properties();
        properties.put("bootstrap.servers", arguments[1]);
        if (arguments[0].equals("consume")) {
            properties.put("group.id", arguments[3]);
            consume(properties, arguments[2]);
        } else {
            produce(properties, arguments[2], arguments[3]);
        }
    }

    private Pulse() {
    }
}
