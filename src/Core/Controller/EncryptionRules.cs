using System.Buffers.Text;
using System.Collections.Immutable;
using System.Text;
using Millrace.Base.Config;
using Millrace.Core.Configs;
using Millrace.Core.Model;
using Millrace.Protocol;

namespace Millrace.Core.Controller;

/// <summary>Keeps config changes from exposing data: no encryption without a key, and no secrets in the log.</summary>
internal static class EncryptionRules
{
    private const string NotStored = "[hidden]";
    private const string Encrypted = "encrypted:";

    private static readonly string[] SecretWords = ["password", "passphrase", "secret", "jaas.config", "credential"];

    /// <summary>
    /// What the metadata holds for a broker's dynamic config. A secret without effect is not stored, since no request
    /// returns it either. One with effect is encrypted if there is a master key.
    /// </summary>
    public static string Stored(string name, string value, BrokerSettings settings, IRandomness? randomness) =>
        !IsSecret(name) ? value
        : !BrokerConfigs.IsDynamic(name) ? NotStored
        : settings.MasterKeys is { } keys && randomness is not null
            ? Encrypted + Convert.ToBase64String(keys.Encrypt(name, Encoding.UTF8.GetBytes(value), randomness.Fill))
            : value;

    /// <summary>The value of a broker's dynamic config; null if this node lacks the key that encrypted it.</summary>
    public static string? Given(string name, string stored, BrokerSettings settings) =>
        !stored.StartsWith(Encrypted, StringComparison.Ordinal) || !Base64.IsValid(stored.AsSpan(Encrypted.Length))
            ? stored
            : settings.MasterKeys?.Decrypt(name, Convert.FromBase64String(stored[Encrypted.Length..])) is { } plain
                ? Encoding.UTF8.GetString(plain)
                : null;

    /// <summary>Refuses to turn encryption on if the controller has no master key.</summary>
    public static ApiError? KeyProblem(string name, string? value, BrokerSettings settings) =>
        (name == TopicConfigs.EncryptionEnable || name == EncryptionConfigs.EnableAll) && EncryptionConfigs.IsOn(value)
        && settings.MasterKeys is null
            ? new ApiError(ErrorCode.InvalidConfig, $"{name}=true needs a master key, and node {settings.NodeId} has "
                + $"none. Set {EncryptionConfigs.MasterKeyFile} on every node.")
            : null;

    /// <summary>
    /// Validates a resource's new configs. AlterConfigs removes whatever it does not name, so encryption ends only when
    /// it is set to false.
    /// </summary>
    public static ApiError? ChangeProblem(
        ImmutableSortedDictionary<string, string> present, ImmutableSortedDictionary<string, string> after,
        BrokerSettings settings)
    {
        foreach (var name in (string[])[TopicConfigs.EncryptionEnable, EncryptionConfigs.EnableAll])
        {
            var wasOn = EncryptionConfigs.IsOn(present.GetValueOrDefault(name));
            if (wasOn && !after.ContainsKey(name))
            {
                return new ApiError(ErrorCode.InvalidConfig,
                    $"{name}=true can't be removed. Keep it, or set it to false to store new records unencrypted.");
            }

            if (!wasOn && KeyProblem(name, after.GetValueOrDefault(name), settings) is { } problem)
                return problem;
        }

        return null;
    }

    public static bool IsSecret(string name) =>
        (BrokerConfigs.Find(name) ?? KafkaConfigs.Find(name) ?? KafkaConfigs.OfListener(name)) is { } known
            ? known.Type == ConfigType.Password
            : SecretWords.Any(word => name.Contains(word, StringComparison.OrdinalIgnoreCase));
}
