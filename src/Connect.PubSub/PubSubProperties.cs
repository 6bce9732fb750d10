using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Connect.PubSub;

/// <summary>The properties of the Pub/Sub sink, with the names of Google's connector.</summary>
internal static class PubSubProperties
{
    private static readonly ConfigRule Id = new("must be an ID without slashes or spaces",
        text => text.All(c => char.IsAsciiLetterOrDigit(c) || "-_.~+%:".Contains(c, StringComparison.Ordinal)));

    public static readonly SettingList All = new();

    public static readonly StringSetting Project = new(All, "cps.project", null,
        "Project of the Pub/Sub topic", Id)
    { Required = true };
    public static readonly StringSetting Topic = new(All, "cps.topic", null,
        "Pub/Sub topic, which must exist", Id)
    { Required = true };
    public static readonly StringSetting Endpoint = new(All, "cps.endpoint", "pubsub.googleapis.com:443",
        "Endpoint of Pub/Sub",
        new ConfigRule("must have the form host:port", text => HostPort.Parse(text) is not null
            && Uri.TryCreate($"https://{text}", UriKind.Absolute, out var url)
            && url is { UserInfo: "", PathAndQuery: "/", Fragment: "" }));
    public static readonly BoolSetting UseEmulator = new(All, "cps.useEmulator", false,
        "Connects without TLS and credentials, to an emulator");
    public static readonly PathSetting CredentialsFilePath = new(All, "gcp.credentials.file.path", "",
        "File with a service account's key")
    { Aliases = ["gcp.sa.credentials.file.path"] };
    public static readonly PasswordSetting CredentialsJson = new(All, "gcp.credentials.json", "",
        "A service account's key; without one, Application Default Credentials are used")
    { Aliases = ["gcp.sa.credentials.json"] };
    public static readonly StringSetting MessageBodyName = new(All, "messageBodyName", "cps_message_body",
        "Field of a flat struct or map that becomes the data; the other fields become attributes");
    public static readonly StringSetting RequestBodyFormat = new(All, "request.body.format", "string",
        "json makes every struct and map the message's data, as JSON", Among("string", "json"));
    public static readonly BoolSetting MetadataPublish = new(All, "metadata.publish", false,
        "Adds the attributes kafka.topic, kafka.partition, kafka.offset and kafka.timestamp");
    public static readonly BoolSetting HeadersPublish = new(All, "headers.publish", false,
        "Adds the record's headers as attributes");
    public static readonly StringSetting OrderingKeySource = new(All, "orderingKeySource", "none",
        "What becomes the ordering key", Among("none", "key", "partition"));
    public static readonly IntSetting MaxBufferSize = new(All, "maxBufferSize", 1000,
        "Most messages in a request; more than 1000 count as 1000", AtLeast(1));
    public static readonly IntSetting MaxBufferBytes = new(All, "maxBufferBytes", 9_500_000,
        "Most bytes in a request", Between(1, 9_500_000));
    public static readonly IntSetting MaxRequestTimeoutMs = new(All, "maxRequestTimeoutMs", 10_000,
        "How long to wait for a response", AtLeast(1));
    public static readonly BoolSetting EnableCompression = new(All, "enableCompression", false,
        "Compresses requests with gzip");
}
