using Millrace.Base.Config;

namespace Millrace.Core.Configs;

/// <summary>Where tiered storage keeps its objects. Kafka leaves that to a plugin.</summary>
internal static class RemoteStoreConfigs
{
    public static readonly SettingList All = new();

    public static readonly PasswordSetting Url = new(All, "remote.log.storage.url", "",
        "The object store of tiered storage: s3://BUCKET/PREFIX, azure://CONTAINER/PREFIX, gs://BUCKET/PREFIX or "
        + "file:///DIRECTORY. Its query takes the properties with which a sink reaches that store.");
}
