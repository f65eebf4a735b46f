import java.util.List;
import java.util.UUID;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.DefaultApi;
import org.openapitools.client.model.Error;
import org.openapitools.client.model.FinishedJob;
import org.openapitools.client.model.MessageBatch;
import org.openapitools.client.model.MessageOrRecord;
import org.openapitools.client.model.OutgoingMessage;
import org.openapitools.client.model.RedriveAll;
import org.openapitools.client.model.RedriveByIds;
import org.openapitools.client.model.RedriveRequest;
import org.openapitools.client.model.RunNowAll;
import org.openapitools.client.model.RunNowByIds;
import org.openapitools.client.model.RunNowRequest;
import org.openapitools.client.model.SendRequest;

/** What differs in the default library, which has a class for each form of a request. Its build uses Java 8. */
final class Library {
    static DefaultApi connect(String url, String key) {
        ApiClient client = new ApiClient().setBasePath(url).setReadTimeout(30_000);
        client.setBearerToken(key);
        return new DefaultApi(client);
    }

    static String describe(Exception failure) throws Exception {
        if (failure instanceof ApiException) {
            ApiException e = (ApiException) failure;
            return e.getCode() + " " + Error.fromJson(e.getResponseBody()).getError();
        }
        throw failure;
    }

    static UUID id(MessageOrRecord job) {
        return job.getMessage().getMessageId();
    }

    static Object state(MessageOrRecord job) {
        return job.getActualInstance() instanceof FinishedJob
            ? job.getFinishedJob().getState() : job.getMessage().getState();
    }

    static SendRequest single(OutgoingMessage message) {
        return new SendRequest(message);
    }

    static SendRequest batch(List<OutgoingMessage> messages) {
        return new SendRequest(new MessageBatch().messages(messages));
    }

    // Without ids, the list keeps its initial value.
    static RedriveRequest redrive(List<UUID> ids, String destination) {
        RedriveByIds selection = new RedriveByIds().destinationQueueId(destination);
        ids.forEach(selection::addMessageIdsItem);
        return new RedriveRequest(selection);
    }

    static RedriveRequest redriveAll() {
        return new RedriveRequest(new RedriveAll());
    }

    static RunNowRequest runNow(List<UUID> ids) {
        RunNowByIds selection = new RunNowByIds();
        ids.forEach(selection::addMessageIdsItem);
        return new RunNowRequest(selection);
    }

    static RunNowRequest runAllNow() {
        return new RunNowRequest(new RunNowAll());
    }
}
