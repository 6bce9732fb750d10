using Millrace.Protocol.Config;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Connect.Http.Search;

/// <summary>Whose connector a configuration is written for. What a tombstone does by default differs.</summary>
public enum SearchFlavor
{
    Confluent,
    Aiven,
}

/// <summary>The properties of the search sink, under Confluent's and Aiven's names.</summary>
internal static class SearchProperties
{
    public const string Tombstones = "behavior.on.null.values";
    public const string Indices = "topic.index.map";
    public const string Tls = "elastic.https.ssl.";
    public const string AivenTls = "connection.ssl.";
    public const string Authorities = Tls + "truststore.location";

    public static IReadOnlyList<ConfigDefinition> Of(SearchFlavor flavor) =>
    [
        new("connection.url", ConfigType.List, null, "The URLs of one or more nodes.") { Required = true },
        new("connection.username", ConfigType.String, "", "The user, for basic authentication."),
        new("connection.password", ConfigType.Password, "", "The user's password."),
        new("connection.api.key", ConfigType.Password, "", "An encoded Elasticsearch API key, in place of a user."),
        OfTls("truststore.location", ConfigType.String, "A file of the authorities to trust; the system's if empty."),
        OfTls("truststore.password", ConfigType.Password, "The password of a PKCS12 or JKS truststore."),
        OfTls("keystore.location", ConfigType.String, "A file with the client's certificate and key."),
        OfTls("keystore.password", ConfigType.Password, "The password of a PKCS12 or JKS keystore."),
        OfTls("key.password", ConfigType.Password, "The password of the key, if it has its own."),
        new("read.timeout.ms", ConfigType.Int, "60000", "How long to wait for a response.", AtLeast(1)),
        new("bulk.size.bytes", ConfigType.Int, "5242880", "The size at which a bulk request is sent.", AtLeast(1)),
        new(Indices, ConfigType.List, "", "Pairs topic:index. By default an index has its topic's name.")
        { Aliases = ["topic.to.external.resource.mapping", "topic.to.existing.resource.mapping"] },
        new("key.ignore", ConfigType.Boolean, "false",
            "Makes each record a new document with the id topic+partition+offset, and skips deletes."),
        new("topic.key.ignore", ConfigType.List, "", "The topics to which key.ignore=true applies."),
        new("schema.ignore", ConfigType.Boolean, "false",
            "Leaves it to the server to map new fields. Otherwise the records' schemas give their types."),
        new("topic.schema.ignore", ConfigType.List, "", "The topics to which schema.ignore=true applies."),
        new("write.method", ConfigType.String, "insert", "insert replaces a document; upsert keeps the "
            + "fields that the record does not have.", Among("insert", "upsert")) { Aliases = ["index.write.method"] },
        new(Tombstones, ConfigType.String, flavor == SearchFlavor.Aiven ? "ignore" : "delete", "What a tombstone does.",
            Among("delete", "ignore", "fail")),
        new("deleted.index", ConfigType.String, "millrace-deleted",
            "The index that keeps the versions of deleted documents.",
            new ConfigRule("must consist of lower-case letters, digits and . _ -", text => text.Trim('.').Length > 0
                && text.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c is '.' or '_' or '-'))),
    ];

    public static bool IsUrl(string text) => Uri.TryCreate(text, UriKind.Absolute, out var url)
        && url is { Scheme: "http" or "https", UserInfo: "", Query: "" };

    private static ConfigDefinition OfTls(string name, ConfigType type, string documentation) =>
        new(Tls + name, type, "", documentation) { Aliases = [AivenTls + name] };
}
