import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import org.openapitools.client.api.DefaultApi;
import org.openapitools.client.model.CheckInRequest;
import org.openapitools.client.model.QueueSettings;
import org.openapitools.client.model.SubscriptionSettings;
import org.openapitools.client.model.SubscriptionSettingsTarget;

/** Usage: Guards URL KEY PROJECT SUBSCRIPTION DEAD_LETTER RETRY. t/interop/openapi.t describes the steps. */
public final class Guards {
    private static final String ORG = "o";

    public static void main(String[] args) throws Exception {
        DefaultApi api = Library.connect(args[0], args[1]);
        String project = args[2];
        List<UUID> deadLetter = List.of(UUID.fromString(args[4]));
        List<UUID> retry = List.of(UUID.fromString(args[5]));

        step("update", () -> api.updateQueue(ORG, project, "work", new QueueSettings().visibilityTimeoutSeconds(60))
            .getVisibilityTimeoutSeconds());
        step("target", () -> api.updateSubscription(ORG, project, args[3],
            new SubscriptionSettings().target(new SubscriptionSettingsTarget().timeoutSeconds(50)))
            .getTarget().getTimeoutSeconds());
        step("check-in", () -> api.checkInWorker(ORG, project, "work",
            new CheckInRequest().workerId("w").name("w").state(CheckInRequest.StateEnum.STARTING)).getListed());
        step("check-out", () -> api.checkInWorker(ORG, project, "work",
            new CheckInRequest().workerId("w").name("w").state(CheckInRequest.StateEnum.STOPPED)).getListed());

        step("run none", () -> api.runMessagesNow(ORG, project, "work", Library.runNow(List.of())).getDue());
        step("run one", () -> api.runMessagesNow(ORG, project, "work", Library.runNow(retry)).getDue());
        step("run all", () -> api.runMessagesNow(ORG, project, "work", Library.runAllNow()).getDue());
        step("move none", () -> api.redriveMessages(ORG, project, "dead", Library.redrive(List.of(), null)).getMoved());
        step("move one", () -> api.redriveMessages(ORG, project, "dead", Library.redrive(deadLetter, null)).getMoved());
        step("move all", () -> api.redriveMessages(ORG, project, "dead", Library.redriveAll()).getMoved());

        step("removal", () ->
            api.updateQueue(ORG, project, "work", new QueueSettings().rateLimit(null)).getRateLimit() == null);
    }

    private static void step(String name, Callable<Object> request) throws Exception {
        try {
            System.out.println(name + ": " + request.call());
        } catch (Exception e) {
            System.out.println(name + ": " + Library.describe(e));
        }
    }
}
