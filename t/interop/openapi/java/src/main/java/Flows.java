import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.openapitools.client.api.DefaultApi;
import org.openapitools.client.model.AckRequest;
import org.openapitools.client.model.CreateQueueRequest;
import org.openapitools.client.model.CreateSubscriptionRequest;
import org.openapitools.client.model.DeleteMessagesRequest;
import org.openapitools.client.model.OutgoingMessage;
import org.openapitools.client.model.ReceiptResult;
import org.openapitools.client.model.ReceiveRequest;
import org.openapitools.client.model.ReceivedMessage;
import org.openapitools.client.model.SendRequest;
import org.openapitools.client.model.Subscription;
import org.openapitools.client.model.SubscriptionSettings;
import org.openapitools.client.model.SubscriptionSettingsTarget;
import org.openapitools.client.model.VisibilityRequest;
import org.openapitools.client.model.VisibilityRequestEntriesInner;

/** Usage: Flows URL KEY PROJECT ENDPOINT. Prints the transcript that t/interop/openapi.t expects. */
public final class Flows {
    private static final String ORG = "o";
    private static DefaultApi api;
    private static String project;

    public static void main(String[] args) throws Exception {
        api = Library.connect(args[0], args[1]);
        project = args[2];

        runJob();
        manageMessages();
        subscribe(args[3]);

        try {
            api.getQueue(ORG, project, "missing");
        } catch (Exception e) {
            print("error", Library.describe(e));
        }
    }

    private static void runJob() throws Exception {
        CreateQueueRequest settings = new CreateQueueRequest()
            .name("jobs").finishedRetentionSeconds(600).finishedBodies(true);
        print("created", api.createQueue(ORG, project, settings, null).getName());

        UUID id = send(Library.single(
            new OutgoingMessage().body("first").attributes(Map.of("type", "mail")).delaySeconds(1)));

        ReceivedMessage message = api
            .receiveMessages(ORG, project, "jobs", null, null, null, new ReceiveRequest().waitSeconds(20))
            .getMessages().get(0);
        print("received", message.getBody(), message.getAttributes().get("type"), message.getReceiveCount());

        VisibilityRequestEntriesInner entry = new VisibilityRequestEntriesInner()
            .receiptHandle(message.getReceiptHandle()).visibilityTimeoutSeconds(600);
        print("extended",
            api.changeMessageVisibility(new VisibilityRequest().addEntriesItem(entry)).getResults().get(0).getOk());
        print("running", Library.state(api.getMessage(ORG, project, "jobs", id, null)));

        List<ReceiptResult> results = api
            .acknowledgeMessages(new AckRequest().receiptHandles(List.of(message.getReceiptHandle(), "x")))
            .getResults();
        print("acknowledged", results.get(0).getOk(), results.get(1).getError());
        print("finished", Library.state(api.getMessage(ORG, project, "jobs", id, null)));
    }

    private static void manageMessages() throws Exception {
        UUID id = send(Library.batch(List.of(new OutgoingMessage().body("a"),
            new OutgoingMessage().body("b").key("k"), new OutgoingMessage().body("c"))));

        print("peeked", api.peekMessages(ORG, project, "jobs", null, null, null, null).getMessages().size());
        print("deleted",
            api.deleteMessages(ORG, project, "jobs", new DeleteMessagesRequest().addMessageIdsItem(id)).getDeleted(),
            api.deleteMessages(ORG, project, "jobs", new DeleteMessagesRequest().addKeysItem("k")).getDeleted());

        api.createQueue(ORG, project, new CreateQueueRequest().name("hooks"), null);
        UUID last = Library.id(api.peekMessages(ORG, project, "jobs", null, null, null, null).getMessages().get(0));
        print("moved", api.redriveMessages(ORG, project, "jobs", Library.redrive(List.of(last), "hooks")).getMoved());
        print("empty", api.receiveMessages(ORG, project, "jobs", null, null, null, null).getMessages().size());
        print("paused", api.pauseQueue(ORG, project, "jobs").getState(),
            api.getQueue(ORG, project, "jobs").getProblems().get(0).getCode());
    }

    private static void subscribe(String endpoint) throws Exception {
        SubscriptionSettingsTarget target = new SubscriptionSettingsTarget()
            .url(endpoint).headers(Map.of("X-Token", "t"));
        Subscription created = api.createSubscription(ORG, project,
            new CreateSubscriptionRequest().queueId("hooks").target(target), null);
        print("subscribed", created.getState());

        Subscription updated = api.updateSubscription(ORG, project, created.getSubscription(),
            new SubscriptionSettings().target(new SubscriptionSettingsTarget().timeoutSeconds(50)));
        print("updated", updated.getTarget().getTimeoutSeconds(), updated.getTarget().getHeaderNames());
        print("rotated", api.rotateSubscriptionSecret(ORG, project, created.getSubscription(), null)
            .getSigningSecret().startsWith("whsec_"));
        print("listed", api.listQueues(ORG, project, null, "full", null, null).getQueues().size());
    }

    private static UUID send(SendRequest request) throws Exception {
        return api.sendMessages(ORG, project, "jobs", request, null, null, null, null, null)
            .getMessages().get(0).getMessageId();
    }

    private static void print(String step, Object... values) {
        System.out.print(step);
        for (Object value : values) {
            System.out.print(" " + value);
        }
        System.out.println();
    }
}
