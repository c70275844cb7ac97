import com.alibaba.fastjson2.JSON;
import com.alibaba.fastjson2.JSONObject;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeSet;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.consumer.DefaultMQPullConsumer;
import org.apache.rocketmq.client.consumer.PullResult;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.client.producer.selector.SelectMessageQueueByHash;
import org.apache.rocketmq.common.TopicConfig;
import org.apache.rocketmq.common.compression.CompressionType;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;
import org.apache.rocketmq.remoting.RPCHook;
import org.apache.rocketmq.remoting.protocol.subscription.SubscriptionGroupConfig;
import org.apache.rocketmq.tools.admin.DefaultMQAdminExt;

/**
 * RocketMQ's own client, for the tests. Each line of input is a request in JSON, and gets one line
 * with "result" or "error". The arguments are the name server, an access key and its secret.
 */
@SuppressWarnings("deprecation") // No other consumer reads a queue without joining a group.
public class RocketTool {
    private static final int TIMEOUT_MS = 30_000;

    private final DefaultMQAdminExt admin;
    private final DefaultMQProducer producer;
    private final DefaultMQPullConsumer consumer;

    RocketTool(String nameServer, RPCHook keys) throws Exception {
        admin = new DefaultMQAdminExt(keys, TIMEOUT_MS);
        admin.setNamesrvAddr(nameServer);
        admin.start();
        producer = new DefaultMQProducer("backend", keys);
        producer.setNamesrvAddr(nameServer);
        producer.setSendMsgTimeout(TIMEOUT_MS);
        producer.setMqClientApiTimeout(TIMEOUT_MS);
        producer.setMaxMessageSize(Integer.MAX_VALUE); // It applies before compression.
        producer.start();
        consumer = new DefaultMQPullConsumer("judge", keys);
        consumer.setNamesrvAddr(nameServer);
        consumer.start();
    }

    Object answer(JSONObject request) throws Exception {
        String broker = request.getString("broker");
        String topic = request.getString("topic");
        switch (request.getString("do")) {
            case "create" -> {
                int queues = request.getIntValue("queues");
                admin.createAndUpdateTopicConfig(broker, new TopicConfig(topic, queues, queues));
            }
            case "queues" -> {
                return admin.examineTopicRouteInfo(topic).getQueueDatas().stream()
                    .mapToInt(x -> x.getWriteQueueNums()).sum();
            }
            case "configure" -> {
                Properties settings = new Properties();
                settings.putAll(request.getJSONObject("settings"));
                admin.updateBrokerConfig(broker, settings);
            }
            case "add_user" -> admin.createUser(
                broker, request.getString("user"), request.getString("secret"), "Normal");
            case "grant" -> admin.createAcl(
                broker, "User:" + request.getString("user"), List.of(request.getString("resource")),
                List.of("Pub", "Sub"), List.of(), request.getString("decision"));
            case "allow_pulls" -> {
                SubscriptionGroupConfig group = new SubscriptionGroupConfig();
                group.setGroupName(request.getString("group"));
                group.setConsumeEnable(request.getBooleanValue("allowed"));
                admin.createAndUpdateSubscriptionGroupConfig(broker, group);
            }
            case "expire" -> admin.deleteExpiredCommitLogByAddr(broker);
            case "first_offset" -> {
                return admin.minOffset(queuesOf(topic).first());
            }
            case "committed" -> {
                return admin.examineConsumeStats(broker, request.getString("group"), topic,
                    TIMEOUT_MS).getOffsetTable().values().stream()
                    .mapToLong(x -> x.getConsumerOffset()).sum();
            }
            case "commit" -> admin.updateConsumeOffset(broker, request.getString("group"),
                queuesOf(topic).first(), request.getLong("offset"));
            case "send" -> send(topic, request);
            case "read" -> {
                return read(topic);
            }
            default -> throw new IllegalArgumentException("unknown request: " + request);
        }
        return true;
    }

    TreeSet<MessageQueue> queuesOf(String topic) throws Exception {
        return new TreeSet<>(producer.fetchPublishMessageQueues(topic));
    }

    /** The key selects the queue. Bodies of more than 4 KB are compressed. */
    void send(String topic, JSONObject request) throws Exception {
        producer.setCompressType(CompressionType.of(request.getString("compression")));
        for (JSONObject one : request.getJSONArray("messages").toJavaList(JSONObject.class)) {
            String key = one.getString("key");
            Message message = new Message(topic, one.getString("tag"), key,
                one.getString("body").getBytes(StandardCharsets.UTF_8));
            if (one.containsKey("properties")) {
                one.getJSONObject("properties").forEach(
                    (name, value) -> message.putUserProperty(name, (String) value));
            }
            SendStatus status =
                producer.send(message, new SelectMessageQueueByHash(), key).getSendStatus();
            if (status != SendStatus.SEND_OK) {
                throw new IllegalStateException(status.name());
            }
        }
    }

    List<Map<String, Object>> read(String topic) throws Exception {
        List<Map<String, Object>> all = new ArrayList<>();
        for (MessageQueue queue : queuesOf(topic)) {
            long end = consumer.maxOffset(queue);
            for (long offset = 0; offset < end; ) {
                PullResult pulled = consumer.pull(queue, "*", offset, 1000, TIMEOUT_MS);
                offset = pulled.getNextBeginOffset();
                if (pulled.getMsgFoundList() == null) {
                    continue;
                }
                for (MessageExt x : pulled.getMsgFoundList()) {
                    byte[] body = x.getBody() == null ? new byte[0] : x.getBody();
                    all.add(Map.of("queue", queue.getBrokerName() + ":" + queue.getQueueId(),
                        "body", new String(body, StandardCharsets.UTF_8),
                        "properties", x.getProperties()));
                }
            }
        }
        return all;
    }

    public static void main(String[] arguments) throws Exception {
        PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        System.setOut(System.err);
        RocketTool tool = new RocketTool(
            arguments[0], new AclClientRPCHook(new SessionCredentials(arguments[1], arguments[2])));
        BufferedReader in =
            new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            try {
                Object result = tool.answer(JSON.parseObject(line));
                out.println(JSON.toJSONString(Map.of("result", result)));
            } catch (Exception failure) {
                out.println(JSON.toJSONString(Map.of("error", failure.toString())));
            }
        }
        System.exit(0);
    }
}
