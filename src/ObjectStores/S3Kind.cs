using Millrace.Base.Config;
using Millrace.Credentials.Http;

namespace Millrace.ObjectStores;

/// <summary>Amazon S3 and compatible stores.</summary>
public sealed class S3Kind : StoreKind
{
    private const string Sdk1 = "com.amazonaws.auth.";
    private const string Sdk2 = "software.amazon.awssdk.auth.credentials.";
    private const string FromEnvironment = "EnvironmentVariableCredentialsProvider";

    private static readonly SettingList Own = new();

    private static readonly StringSetting SseaName = new(Own, "s3.ssea.name", "",
        "Server-side encryption; empty for the bucket's default.", ConfigRule.Among("", "AES256", "aws:kms"));
    private static readonly StringSetting SseKmsKeyId = new(Own, "s3.sse.kms.key.id", "", "The KMS key of aws:kms.");
    private static readonly StringSetting AclCanned = new(Own, "s3.acl.canned", "", "The canned ACL of the objects.",
        ConfigRule.Among("", "private", "public-read", "public-read-write", "authenticated-read", "aws-exec-read",
            "log-delivery-write", "bucket-owner-read", "bucket-owner-full-control"));
    private static readonly StringSetting Provider = new(Own, "s3.credentials.provider.class",
        Sdk1 + "DefaultAWSCredentialsProviderChain",
        "Where the credentials come from without aws.access.key.id: the default chain, or only the environment.",
        ConfigRule.Among(Sdk1 + "DefaultAWSCredentialsProviderChain", Sdk2 + "DefaultCredentialsProvider",
            Sdk1 + FromEnvironment, Sdk2 + FromEnvironment));

    public override IEnumerable<ConfigDefinition> Properties =>
        [.. S3Properties.All.With(S3Properties.BucketName with { Required = true }), .. Own, .. StoreTrust.All];

    public override StringSetting Bucket => S3Properties.BucketName;

    public override IEnumerable<string> Hosts(SettingValues config, IEnumerable<string> given, IStoreContext context) =>
        [(S3Settings.Of(config, context) with { Region = RegionOf(config, given, S3Settings.WorkerRegion) }).Host];

    /// <summary>The region of the first request. A compatible store may not know the worker's.</summary>
    public static string RegionOf(SettingValues config, IEnumerable<string> given, string workerRegion) =>
        given.Contains(S3Properties.RegionName.Name) || config[S3Properties.StoreUrl].Length > 0
            ? config[S3Properties.RegionName] : workerRegion;

    /// <summary>Refuses credentials that must come from the environment, if that has none.</summary>
    public static S3Settings SettingsOf(SettingValues config, IStoreContext context, Func<string, string?> environment)
    {
        var settings = S3Settings.Of(config, context);
        if (settings.AccessKey.Length > 0
            || !config[Provider].EndsWith(FromEnvironment, StringComparison.Ordinal))
            return settings;
        var token = environment("AWS_SESSION_TOKEN") ?? "";
        return (environment("AWS_ACCESS_KEY_ID"), environment("AWS_SECRET_ACCESS_KEY"))
            is ({ Length: > 0 } id, { Length: > 0 } secret)
            ? settings with { AccessKey = id, SecretKey = secret, SessionToken = token }
            : throw context.Refused($"{Provider} names the environment, which has no access key",
                "start the worker with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or remove the property");
    }

    public override void Check(SettingValues config, IStoreContext context)
    {
        _ = S3Settings.Of(config, context);
        StoreTrust.Check(config, context);
        if (config[SseKmsKeyId].Length > 0 && config[SseaName] != "aws:kms")
            throw context.Invalid(SseKmsKeyId, "needs s3.ssea.name=aws:kms");
    }

    public override Task<IObjectStore> OpenAsync(
        SettingValues config, IEnumerable<string> given, IStoreContext context, CancellationToken cancellation) =>
        Task.FromResult(S3Store.Open(SettingsOf(config, context, Environment.GetEnvironmentVariable) with
        {
            Region = RegionOf(config, given, S3Settings.WorkerRegion),
            Truststore = StoreTrust.Of(config),
            Encryption = config[SseaName],
            KmsKey = config[SseKmsKeyId],
            Acl = config[AclCanned],
            FindsRegion = !given.Contains(S3Properties.RegionName.Name),
        }, context));
}
