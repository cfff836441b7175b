package io.confluent.kafka.schemaregistry;

import io.confluent.kafka.schemaregistry.client.rest.RestService;

/** Takes the place of the class that starts Confluent's server for its tests. */
public class RestApp
{
    public final String restConnect;
    public final RestService restClient;

    public RestApp(String url)
    {
        restConnect = url;
        restClient = new RestService(url);
    }

    public interface Server
    {
        void parseSchema(Object schema);
    }

    public Server schemaRegistry() { throw new UnsupportedOperationException("the server is no Java object"); }
}
