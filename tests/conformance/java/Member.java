import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Properties;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * A member of a group with Kafka's own client: see groups.py for what it prints.
 *
 * <pre>Member BOOTSTRAP GROUP TOPIC ASSIGNOR [INSTANCE]      TOPIC may be a pattern, ^...</pre>
 */
public final class Member {
    private static volatile boolean running = true;

    private static String assignor(String name) {
        String folder = "org.apache.kafka.clients.consumer.";
        return switch (name) {
            case "range" -> folder + "RangeAssignor";
            case "roundrobin" -> folder + "RoundRobinAssignor";
            case "cooperative" -> folder + "CooperativeStickyAssignor";
            default -> throw new IllegalArgumentException(name);
        };
    }

    private static void show(String kind, Collection<TopicPartition> parts) {
        System.out.println(kind + " " + parts.stream().map(part -> part.topic() + "/" + part.partition())
            .sorted().collect(Collectors.joining(" ")));
    }

    /** What only one of the two protocols knows: of the other one the group's configs say this. */
    private static void choose(Properties properties, String assignor) {
        if (assignor.equals("consumer")) {
            properties.put("group.protocol", "consumer");
            return;
        }
        properties.put("session.timeout.ms", System.getenv("SESSION_MS"));
        properties.put("heartbeat.interval.ms", "500");
        properties.put("partition.assignment.strategy", assignor(assignor));
    }

    private static void poll(KafkaConsumer<String, String> consumer) {
        try {
            boolean some = false;
            for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(100))) {
                System.out.println("R " + record.value());
                some = true;
            }
            if (some) {
                consumer.commitSync();
            }
        } catch (WakeupException asked) {
            // The loop ends.
        } catch (KafkaException error) {
            System.out.println("E " + error.getClass().getSimpleName());
        }
    }

    public static void main(String[] arguments) throws Exception {
        Properties properties = new Properties();
        properties.put("bootstrap.servers", arguments[0]);
        properties.put("group.id", arguments[1]);
        properties.put("auto.offset.reset", "earliest");
        properties.put("enable.auto.commit", "false");
        properties.put("metadata.max.age.ms", "1000");
        choose(properties, arguments[3]);
        if (arguments.length > 4) {
            properties.put("group.instance.id", arguments[4]);
        }
        KafkaConsumer<String, String> consumer =
            new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
        ConsumerRebalanceListener listener = new ConsumerRebalanceListener() {
            @Override
            public void onPartitionsRevoked(Collection<TopicPartition> parts) {
                // What was read is committed.
                Collection<TopicPartition> left = new HashSet<>(consumer.assignment());
                left.removeAll(parts);
                show("L", parts);
                show("A", left);
            }

            @Override
            public void onPartitionsAssigned(Collection<TopicPartition> parts) {
                show("A", consumer.assignment());
            }
        };
        Thread main = Thread.currentThread();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            running = false;
            consumer.wakeup();
            try {
                main.join();
            } catch (InterruptedException interrupted) {
                Thread.currentThread().interrupt();
            }
        }));
        if (arguments[2].startsWith("^") && arguments[3].equals("consumer")) {
            consumer.subscribe(new SubscriptionPattern(arguments[2]), listener);
        } else if (arguments[2].startsWith("^")) {
            consumer.subscribe(Pattern.compile(arguments[2]), listener);
        } else {
            consumer.subscribe(List.of(arguments[2]), listener);
        }
        while (running) {
            poll(consumer);
        }
        consumer.close();
    }
}
