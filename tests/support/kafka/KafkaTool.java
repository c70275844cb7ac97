import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Kafka's own clients, for tests/support/targets/kafka_tool.py. Each line of the input is a request
 * in JSON, and is answered by a line with `result` or `error`. Bytes are Base64.
 */
public final class KafkaTool {
    private static final ObjectMapper JSON = new ObjectMapper();

    private final String servers;
    private final Admin admin;
    private final Map<String, KafkaConsumer<byte[], byte[]>> consumers = new HashMap<>();
    private final Map<String, KafkaProducer<byte[], byte[]>> producers = new HashMap<>();

    private KafkaTool(String servers) {
        this.servers = servers;
        admin = Admin.create(settings(Map.of()));
    }

    public static void main(String[] arguments) throws IOException {
        var tool = new KafkaTool(arguments[0]);
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null;) {
            var reply = new HashMap<String, Object>();
            try {
                reply.put("result", tool.perform(JSON.readTree(line)));
            } catch (Exception error) {
                reply.put("error", error.toString());
            }
            System.out.println(JSON.writeValueAsString(reply));
        }
        Runtime.getRuntime().halt(0);
    }

    private Map<String, Object> settings(Map<String, Object> more) {
        var all = new HashMap<String, Object>(more);
        all.put("bootstrap.servers", servers);
        all.put("enable.metrics.push", false);
        all.put("reconnect.backoff.max.ms", 200);
        return all;
    }

    private Object perform(JsonNode request) throws Exception {
        String topic = request.path("topic").asText();
        String group = request.path("group").asText();
        var partition = new TopicPartition(topic, request.path("partition").asInt());
        long offset = request.path("offset").asLong();
        return switch (request.path("do").asText()) {
            case "brokers" -> admin.describeCluster().nodes().get().size();
            case "create" -> admin.createTopics(List.of(
                new NewTopic(topic, request.get("partitions").asInt(),
                             request.get("replicas").shortValue())
                    .configs(texts(request.get("settings"))))).all().get();
            case "delete" -> admin.deleteTopics(List.of(topic)).all().get();
            case "grow" -> admin.createPartitions(Map.of(
                topic, NewPartitions.increaseTo(request.get("partitions").asInt()))).all().get();
            case "join" -> join(group, topic);
            case "leave" -> {
                consumers.remove("member of " + group).close();
                yield true;
            }
            case "configure" -> configure(topic, texts(request.get("settings")));
            case "settings" -> settingsOf(topic);
            case "leaders" -> admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic)
                .partitions().stream().map(x -> x.leader() == null ? -1 : x.leader().id()).toList();
            case "truncate" -> admin.deleteRecords(
                Map.of(partition, RecordsToDelete.beforeOffset(offset))).all().get();
            case "deny" -> admin.createAcls(List.of(denial(request))).all().get();
            case "allow" -> admin.deleteAcls(List.of(denial(request).toFilter())).all().get()
                .size();
            case "is_denied" -> !admin.describeAcls(denial(request).toFilter()).values().get()
                .isEmpty();
            case "groups" -> admin.listGroups().all().get().stream().map(x -> x.groupId()).toList();
            case "offsets" -> admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata()
                .get().entrySet().stream().filter(x -> x.getValue() != null)
                .map(x -> List.of(x.getKey().topic(), x.getKey().partition(),
                                  x.getValue().offset(), x.getValue().metadata())).toList();
            case "commit" -> admin.alterConsumerGroupOffsets(group, Map.of(partition,
                new OffsetAndMetadata(offset, request.path("metadata").asText()))).all().get();
            case "hold" -> hold(group, partition);
            case "release" -> {
                producers.get("holder").abortTransaction();
                yield true;
            }
            case "produce" -> produce(topic, request);
            case "read" ->
                read(topic, request.get("isolation").asText(), request.get("from"), true);
            case "await" -> await(topic, request.get("records").asInt());
            case "count" -> read(topic, "read_committed", request.get("from"), false);
            default -> throw new IllegalArgumentException("unknown request " + request);
        };
    }

    private static Map<String, String> texts(JsonNode object) {
        var texts = new HashMap<String, String>();
        object.properties().forEach(x -> texts.put(x.getKey(), x.getValue().textValue()));
        return texts;
    }

    private static AclBinding denial(JsonNode request) {
        return new AclBinding(
            new ResourcePattern(ResourceType.fromString(request.get("kind").asText()),
                                request.get("name").asText(),
                                PatternType.fromString(request.get("pattern").asText())),
            new AccessControlEntry("User:*", "*", AclOperation.ALL, AclPermissionType.DENY));
    }

    private Object configure(String topic, Map<String, String> settings) throws Exception {
        var changes = settings.entrySet().stream().map(x -> new AlterConfigOp(
            new ConfigEntry(x.getKey(), x.getValue()),
            x.getValue() == null ? AlterConfigOp.OpType.DELETE : AlterConfigOp.OpType.SET));
        return admin.incrementalAlterConfigs(Map.of(
            new ConfigResource(ConfigResource.Type.TOPIC, topic), changes.toList())).all().get();
    }

    /** Makes a member of the group that commits nothing. */
    private Object join(String group, String topic) {
        var member = new KafkaConsumer<>(
            settings(Map.of("group.id", group, "enable.auto.commit", false)),
            new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumers.put("member of " + group, member);
        member.subscribe(List.of(topic));
        while (member.assignment().isEmpty()) {
            member.poll(Duration.ofMillis(50));
        }
        return true;
    }

    /** Begins a transaction with an offset of the group, and leaves it open. */
    private Object hold(String group, TopicPartition partition) {
        var producer = producers.computeIfAbsent("holder", this::producer);
        try (var consumer = new KafkaConsumer<>(settings(Map.of("group.id", group)),
                 new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            producer.beginTransaction();
            producer.sendOffsetsToTransaction(Map.of(partition, new OffsetAndMetadata(0)),
                                              consumer.groupMetadata());
        }
        return true;
    }

    private Object settingsOf(String topic) throws Exception {
        var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
        var settings = new HashMap<String, String>();
        for (var x : admin.describeConfigs(List.of(resource)).all().get().get(resource).entries()) {
            if (x.source() == ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG) {
                settings.put(x.name(), x.value());
            }
        }
        return settings;
    }

    /** Returns the offsets of the last round. `end` is none, commit or abort. */
    private Object produce(String topic, JsonNode request) throws Exception {
        String end = request.get("end").asText();
        boolean inTransaction = !end.equals("none");
        var producer = producers.computeIfAbsent(inTransaction ? "tool" : "", this::producer);
        if (inTransaction) {
            producer.beginTransaction();
        }
        var sent = new ArrayList<Future<RecordMetadata>>();
        for (int round = 0; round < request.get("times").asInt(); ++round) {
            sent.clear();
            for (JsonNode x : request.get("records")) {
                var record = new ProducerRecord<>(
                    topic, x.get("partition").isNull() ? null : x.get("partition").intValue(),
                    x.get("time").isNull() ? null : x.get("time").longValue(),
                    x.get("key").binaryValue(), x.get("value").binaryValue());
                for (JsonNode header : x.get("headers")) {
                    record.headers().add(header.get(0).asText(), header.get(1).binaryValue());
                }
                sent.add(producer.send(record));
            }
        }
        producer.flush();
        if (end.equals("commit")) {
            producer.commitTransaction();
        } else if (inTransaction) {
            producer.abortTransaction();
        }
        var offsets = new ArrayList<Long>();
        for (var one : sent) {
            offsets.add(one.get().offset());
        }
        return offsets;
    }

    private KafkaProducer<byte[], byte[]> producer(String transactionalId) {
        // If a new partition refuses the first batch and takes the second, the first is lost.
        var settings = settings(
            Map.of("max.request.size", 16 << 20, "max.in.flight.requests.per.connection", 1));
        if (!transactionalId.isEmpty()) {
            settings.put("transactional.id", transactionalId);
        }
        var producer =
            new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
        if (!transactionalId.isEmpty()) {
            producer.initTransactions();
        }
        return producer;
    }

    /** Returns as soon as a read_committed consumer that keeps polling has so many more records. */
    private Object await(String topic, int records) {
        var consumer = consumers.computeIfAbsent("awaits " + topic, name -> {
            var made = new KafkaConsumer<>(
                settings(Map.of("isolation.level", "read_committed",
                                "auto.offset.reset", "earliest")),
                new ByteArrayDeserializer(), new ByteArrayDeserializer());
            made.assign(made.partitionsFor(topic).stream()
                .map(x -> new TopicPartition(topic, x.partition())).toList());
            return made;
        });
        long deadline = System.nanoTime() + Duration.ofSeconds(60).toNanos();
        for (int left = records; left > 0; left -= consumer.poll(Duration.ofSeconds(1)).count()) {
            if (System.nanoTime() > deadline) {
                throw new IllegalStateException(topic + " lacks " + left + " records");
            }
        }
        return true;
    }

    /** Reads from the given offsets to the present ends, and returns records and next offsets. */
    private Object read(String topic, String isolation, JsonNode from, boolean keepsRecords) {
        var consumer = consumers.computeIfAbsent(isolation, x -> new KafkaConsumer<>(
            settings(Map.of("isolation.level", x, "fetch.max.wait.ms", 20,
                            "auto.offset.reset", "earliest", "max.poll.records", 10_000)),
            new ByteArrayDeserializer(), new ByteArrayDeserializer()));
        var partitions = consumer.partitionsFor(topic).stream()
            .map(x -> new TopicPartition(topic, x.partition())).toList();
        consumer.assign(partitions);
        partitions.forEach(x -> consumer.seek(x, from.path("" + x.partition()).asLong()));
        var ends = consumer.endOffsets(partitions);
        var records = new ArrayList<Object>();
        long count = 0;
        long deadline = System.nanoTime() + Duration.ofSeconds(60).toNanos();
        while (partitions.stream().anyMatch(x -> consumer.position(x) < ends.get(x))) {
            if (System.nanoTime() > deadline) {
                throw new IllegalStateException("cannot read " + topic + " up to " + ends);
            }
            var polled = consumer.poll(Duration.ofMillis(20));
            count += polled.count();
            if (!keepsRecords) {
                continue;
            }
            for (var x : polled) {
                var headers = Arrays.stream(x.headers().toArray())
                    .map(header -> Arrays.asList(header.key(), header.value())).toList();
                records.add(Arrays.asList(x.value(), x.key(), headers, x.partition(),
                                          x.timestamp(), x.offset()));
            }
        }
        var next = new HashMap<Integer, Long>();
        partitions.forEach(x -> next.put(x.partition(), consumer.position(x)));
        consumer.assign(List.of());
        return Map.of("records", records, "count", count, "next", next);
    }
}
