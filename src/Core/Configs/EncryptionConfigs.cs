using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Core.Configs;

/// <summary>The settings of encryption at rest. Kafka has none of them.</summary>
internal static class EncryptionConfigs
{
    public const string EnableAll = "log.encryption.enable";

    public static readonly SettingList OfBroker = new();

    public static readonly StringSetting MasterKeyFile = new(OfBroker, "encryption.master.key.file", "",
        "The file of the master keys, one per line, which encrypt data keys and connector secrets. The first key "
        + "encrypts; the others only decrypt.");
    public static readonly PasswordSetting MasterKey = new(OfBroker, "encryption.master.key", "",
        "The master keys themselves, separated by commas, for the variable MILLRACE_ENCRYPTION_MASTER_KEY.");
    public static readonly LongSetting RotationMs = new(OfBroker, "encryption.data.key.rotation.ms", 2_592_000_000,
        "Age at which a data key is replaced by a new one for new records.", AtLeast(1000));

    public static bool IsOn(string? value) => bool.TryParse(value, out var isOn) && isOn;
}
