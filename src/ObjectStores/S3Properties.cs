using Millrace.Base.Config;

namespace Millrace.ObjectStores;

/// <summary>The properties that reach a bucket, with the names of Confluent's S3 sink.</summary>
public static class S3Properties
{
    public static readonly SettingList All = new();

    public static readonly StringSetting BucketName = new(All, "s3.bucket.name", "", "The bucket.",
        new ConfigRule(
            "must be a bucket's name: letters, digits, dots, underscores and hyphens",
            text => text.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_')));
    public static readonly StringSetting RegionName = new(All, "s3.region", "us-east-1", "The bucket's region.",
        new ConfigRule(
            "must be a region such as eu-central-1",
            text => text.Length > 0 && text.All(c => char.IsAsciiLetterOrDigit(c) || c == '-')));
    public static readonly StringSetting StoreUrl = new(All, "store.url", "",
        "The URL of an S3-compatible store; empty for Amazon S3.",
        new ConfigRule("must be an http or https URL without a user", text => text.Length == 0
            || (Uri.TryCreate(text, UriKind.Absolute, out var url)
                && url is { Scheme: "http" or "https", UserInfo: "" })));
    public static readonly StringSetting AccessKeyId = new(All, "aws.access.key.id", "",
        "The access key; if it is empty, the AWS SDK's default credential chain is used.");
    public static readonly PasswordSetting SecretAccessKey = new(All, "aws.secret.access.key", "",
        "The secret of the access key.");
    public static readonly BoolSetting ChecksumsEnabled = new(All, "s3.checksums.enabled", true,
        "Sends a checksum with every upload. Some compatible stores refuse it.");
}
