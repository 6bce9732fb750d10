using Millrace.Base.Config;
using Millrace.Credentials.Certificates;
using Millrace.Credentials.Http;

namespace Millrace.ObjectStores;

/// <summary>How to reach a bucket, by the property names of Confluent's S3 sink. It does not load the SDK.</summary>
/// <param name="Endpoint">The URL of a compatible store; empty for Amazon S3.</param>
/// <param name="AccessKey">Empty for the SDK's default credential chain.</param>
public sealed record S3Settings(string Bucket, string Region, string Endpoint, string AccessKey, string SecretKey)
{
    /// <summary>The region that the worker's environment names, or else the first of AWS.</summary>
    public static string WorkerRegion =>
        Environment.GetEnvironmentVariable("AWS_REGION") is { Length: > 0 } region ? region : "us-east-1";

    public bool SendsChecksums { get; init; } = true;

    /// <summary>The token of a temporary access key; empty for a permanent one.</summary>
    public string SessionToken { get; init; } = "";

    /// <summary>The server-side encryption of uploads, AES256 or aws:kms; empty for the bucket's default.</summary>
    public string Encryption { get; init; } = "";

    public string KmsKey { get; init; } = "";

    /// <summary>The canned ACL of uploads; empty for none.</summary>
    public string Acl { get; init; } = "";

    /// <summary>Whether the region is only a first guess, which the store's response may correct.</summary>
    public bool FindsRegion { get; init; }

    /// <summary>The store's CAs; null for those of the system and of AWS_CA_BUNDLE.</summary>
    public Truststore? Truststore { get; init; }

    /// <summary>The advice after a refused request.</summary>
    public string Remedy { get; init; } =
        "check the bucket's name, s3.region, the access key and its permissions on the bucket";

    public string Host => Endpoint.Length > 0 ? new Uri(Endpoint).IdnHost : $"{Bucket}.s3.{Region}.amazonaws.com";

    /// <summary>Reads <see cref="S3Properties.All"/>, and refuses one half of an access key.</summary>
    public static S3Settings Of(SettingValues config, IStoreContext context)
    {
        var settings = new S3Settings(config[S3Properties.BucketName], config[S3Properties.RegionName],
            config[S3Properties.StoreUrl], config[S3Properties.AccessKeyId], config[S3Properties.SecretAccessKey])
        {
            SendsChecksums = config[S3Properties.ChecksumsEnabled],
        };
        return settings.AccessKey.Length == 0 == (settings.SecretKey.Length == 0) ? settings
            : throw context.Invalid(S3Properties.AccessKeyId, "must be given together with aws.secret.access.key");
    }

    /// <summary>Returns the bucket's URL. The default ToString of a record would include the secret.</summary>
    public override string ToString() => $"s3://{Bucket}";
}
