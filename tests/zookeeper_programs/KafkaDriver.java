import java.time.Duration;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Scanner;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.serialization.IntegerDeserializer;
import org.apache.kafka.common.serialization.IntegerSerializer;

/** The Kafka clients of kafka.py. Answers each command with one line, and exits on any error. */
public final class KafkaDriver {
    private static final String TOPIC = "numbers";
    private static final int PARTITIONS = 3;
    private static final BitSet CONSUMED = new BitSet();
    private static String brokers;
    private static Admin admin;
    private static FutureTask<Void> producer;
    private static volatile boolean producing;
    private static volatile int acknowledged;

    public static void main(String[] args) {
        brokers = args[0];
        try (Scanner input = new Scanner(System.in)) {
            while (input.hasNextLine()) {
                if (admin == null) {
                    admin = Admin.create(settings(Map.of("default.api.timeout.ms", "180000")));
                }
                System.out.println(execute(input.nextLine().split(" ")));
            }
        } catch (Exception e) {
            e.printStackTrace();
        }
        System.exit(1);
    }

    private static Object execute(String[] words) throws Exception {
        return switch (words[0]) {
            case "create" -> admin.createTopics(List.of(new NewTopic(words[1], PARTITIONS, (short) 3)
                    .configs(Map.of("retention.ms", "123456789")))).all().get();
            case "delete" -> admin.deleteTopics(List.of(words[1])).all().get();
            case "in-sync" -> replicasInSync(words[1]);
            case "controller" -> controller();
            case "identity" -> identity();
            case "start-producer" -> startProducer();
            case "stop-producer" -> stopProducer();
            case "progress" -> producer.isDone() ? stopProducer() : acknowledged;
            case "consume" -> consume();
            default -> throw new IllegalArgumentException(words[0]);
        };
    }

    private static Properties settings(Map<String, String> extra) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", brokers);
        // After a full restart, a client may know only the first broker, which is killed later.
        settings.put("metadata.recovery.strategy", "rebootstrap");
        settings.putAll(extra);
        return settings;
    }

    private static TopicDescription describe(String topic) throws Exception {
        return admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic);
    }

    /** The lowest number among the partitions, or 0 while the broker does not know the topic. */
    private static int replicasInSync(String topic) throws Exception {
        try {
            return describe(topic).partitions().stream().mapToInt(p -> p.isr().size()).min().orElse(0);
        } catch (ExecutionException e) {
            if (e.getCause() instanceof UnknownTopicOrPartitionException) {
                return 0;
            }
            throw e;
        }
    }

    private static int controller() throws Exception {
        Node controller = admin.describeCluster().controller().get();
        return controller == null ? -1 : controller.id();
    }

    private static String identity() throws Exception {
        var topic = new ConfigResource(ConfigResource.Type.TOPIC, TOPIC);
        return admin.describeCluster().clusterId().get() + " " + describe(TOPIC).topicId() + " "
                + admin.describeConfigs(List.of(topic)).all().get().get(topic).get("retention.ms").value();
    }

    private static int startProducer() {
        producing = true;
        producer = new FutureTask<>(() -> {
            var settings = settings(Map.of("acks", "all", "delivery.timeout.ms", "240000"));
            try (var client = new KafkaProducer<>(settings, new IntegerSerializer(), new IntegerSerializer())) {
                while (producing) {
                    client.send(new ProducerRecord<>(TOPIC, acknowledged % PARTITIONS, 0, acknowledged)).get();
                    acknowledged++;
                    Thread.sleep(50);
                }
            }
            return null;
        });
        new Thread(producer).start();
        return acknowledged;
    }

    private static int stopProducer() throws Exception {
        producing = false;
        producer.get();
        return acknowledged;
    }

    /** Continues at the group's committed offsets, so lost offsets would show as duplicates. */
    private static int consume() {
        var settings = settings(Map.of("group.id", "readers", "auto.offset.reset", "earliest"));
        long deadline = System.nanoTime() + Duration.ofMinutes(3).toNanos();
        try (var client = new KafkaConsumer<>(settings, new IntegerDeserializer(), new IntegerDeserializer())) {
            client.subscribe(List.of(TOPIC));
            while (CONSUMED.nextClearBit(0) < acknowledged) {
                if (System.nanoTime() > deadline) {
                    throw new IllegalStateException("record " + CONSUMED.nextClearBit(0) + " is lost");
                }
                for (var record : client.poll(Duration.ofSeconds(1))) {
                    if (CONSUMED.get(record.value())) {
                        throw new IllegalStateException("record " + record.value() + " was consumed twice");
                    }
                    CONSUMED.set(record.value());
                }
            }
            client.commitSync();
        }
        return CONSUMED.cardinality();
    }
}
