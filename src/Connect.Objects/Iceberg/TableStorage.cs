using Millrace.ObjectStores;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>Decides how a table's bucket is reached. As in Iceberg's library, the table's settings come first.
/// </summary>
internal static class TableStorage
{
    private const string Prefix = RestCatalog.Prefix;
    private const string AccessKey = "s3.access-key-id";
    private const string RemoteSigning = "s3.remote-signing-enabled";

    /// <param name="table">What the catalog has returned with the table.</param>
    /// <param name="catalog">The settings of the connector and of the whole catalog.</param>
    /// <exception cref="ConnectorException">The catalog wants to sign the requests itself.</exception>
    public static S3Settings Of(
        string bucket, IReadOnlyDictionary<string, string> table, IReadOnlyDictionary<string, string> catalog)
    {
        // The parts of a credential come from one place, and it goes to the endpoint that is named there.
        var login = !table.ContainsKey(AccessKey) && catalog.ContainsKey(AccessKey) ? catalog : table;
        if (!login.ContainsKey(AccessKey) && Setting(RemoteSigning) == "true"
            && catalog.GetValueOrDefault(RemoteSigning) != "false")
            throw new ConnectorException($"the catalog sets {RemoteSigning}, which is not supported",
                $"set {Prefix}{AccessKey} and its secret, or {Prefix}{RemoteSigning}=false for the worker's identity");
        var region = Setting("client.region") ?? Setting("rest.signing-region");
        return new S3Settings(bucket, region ?? S3Settings.WorkerRegion,
            login.GetValueOrDefault("s3.endpoint") ?? Setting("s3.endpoint") ?? "",
            login.GetValueOrDefault(AccessKey, ""), login.GetValueOrDefault("s3.secret-access-key", ""))
        {
            SessionToken = login.GetValueOrDefault("s3.session-token", ""),
            SendsChecksums = Setting("s3.checksum-enabled") == "true",
            FindsRegion = region is null,
            Encryption = Setting("s3.sse.type") switch
            {
                null or "none" => "",
                "s3" => "AES256",
                "kms" => "aws:kms",
                var other => throw new ConnectorException($"s3.sse.type={other} is not supported", "use s3 or kms"),
            },
            KmsKey = Setting("s3.sse.type") == "kms" ? Setting("s3.sse.key") ?? "" : "",
            Remedy = $"check {Prefix}client.region, {Prefix}s3.*, and the permissions of the key or of the catalog",
        };

        string? Setting(string key) => table.GetValueOrDefault(key) ?? catalog.GetValueOrDefault(key);
    }
}
