import java.util.function.Supplier;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.utility.DockerImageName;

/**
 * Starts the image with both Kafka modules of Testcontainers. For each, prints a record that a consumer group has read
 * on the host, and the cluster's health as seen in the container. image.py inserts the manual's expression.
 */
public class Modules {
    public static void main(String[] arguments) throws Exception {
        try (var kafka = FROM_THE_MANUAL) {
            use(kafka, kafka::getBootstrapServers);
        }
        var image = DockerImageName.parse("millrace").asCompatibleSubstituteFor("confluentinc/cp-kafka");
        try (var kafka = new ConfluentKafkaContainer(image)) {
            use(kafka, kafka::getBootstrapServers);
        }
    }

    static void use(GenericContainer<?> kafka, Supplier<String> bootstrap) throws Exception {
        kafka.start();
        var script = "echo a record | kcat -b $0 -P -t orders && kcat -b $0 -q -c 1 -o beginning -G readers orders";
        new ProcessBuilder("sh", "-c", script, bootstrap.get()).inheritIO().start().waitFor();
        System.out.println(kafka.execInContainer("millrace", "status", "--wait").getStdout().split("\\W")[0]);
    }
}
