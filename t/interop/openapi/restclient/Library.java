import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.List;
import java.util.UUID;
import org.openapitools.client.ApiClient;
import org.openapitools.client.api.DefaultApi;
import org.openapitools.client.model.Error;
import org.openapitools.client.model.MessageOrRecord;
import org.openapitools.client.model.OutgoingMessage;
import org.openapitools.client.model.RedriveRequest;
import org.openapitools.client.model.RunNowRequest;
import org.openapitools.client.model.SendRequest;
import org.springframework.web.client.RestClientResponseException;

/** What differs in Spring's library, which merges the forms of a request into one class. */
final class Library {
    static DefaultApi connect(String url, String key) {
        ObjectMapper mapper = ApiClient.createDefaultMapper(null);
        if (Boolean.getBoolean("omitNulls")) {
            mapper.setDefaultPropertyInclusion(JsonInclude.Include.NON_NULL);
        }
        ApiClient client = new ApiClient(mapper, ApiClient.createDefaultDateFormat()).setBasePath(url);
        client.setBearerToken(key);
        return new DefaultApi(client);
    }

    static String describe(Exception failure) throws Exception {
        if (failure instanceof RestClientResponseException e) {
            return e.getStatusCode().value() + " " + e.getResponseBodyAs(Error.class).getError();
        }
        throw failure;
    }

    static UUID id(MessageOrRecord job) {
        return job.getMessageId();
    }

    static Object state(MessageOrRecord job) {
        return job.getState();
    }

    static SendRequest single(OutgoingMessage message) {
        return new SendRequest()
            .body(message.getBody()).attributes(message.getAttributes()).delaySeconds(message.getDelaySeconds());
    }

    static SendRequest batch(List<OutgoingMessage> messages) {
        return new SendRequest().messages(messages);
    }

    static RedriveRequest redrive(List<UUID> ids, String destination) {
        return new RedriveRequest().messageIds(ids).destinationQueueId(destination);
    }

    static RedriveRequest redriveAll() {
        return new RedriveRequest();
    }

    static RunNowRequest runNow(List<UUID> ids) {
        return new RunNowRequest().messageIds(ids);
    }

    static RunNowRequest runAllNow() {
        return new RunNowRequest();
    }
}
