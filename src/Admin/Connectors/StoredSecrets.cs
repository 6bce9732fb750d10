using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Base;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Protocol.Encryption;

namespace Millrace.Admin.Connectors;

/// <summary>
/// Encrypts the secrets in the records of the connectors' topics. A connector's record keeps Kafka Connect's format
/// with its secrets masked, and has them encrypted in one more member. They decrypt only for the same connector with
/// the same other properties, so whoever can write the topic cannot send a password to another host.
/// </summary>
/// <param name="keys">The keys that decrypt; null if there are none.</param>
/// <param name="log">Receives what an operator must know about stored secrets.</param>
public sealed class StoredSecrets(MasterKeys? keys, Action<Notice> log)
{
    private const string Properties = "properties";
    private const string Encrypted = "encrypted";
    private const string CommandPurpose = "worker command";

    private MasterKeys? _keys = keys;
    private bool _hasWarned;

    /// <summary>Creates and stores a key when the first secret needs one; null to store it unencrypted.</summary>
    public Func<MasterKeys>? CreateKey { get; init; }

    /// <summary>Returns the keys, if they are not known at the start. It is called before every use of a topic.
    /// </summary>
    public Func<Task<MasterKeys?>>? LoadKeys { get; init; }

    /// <summary>Called when every stored connector is known to need no key but the current one.</summary>
    public Action? OnCurrent { get; init; }

    internal Action<Notice> Log => log;

    /// <summary>Whether messages between workers are encrypted, which takes a key that all nodes have.</summary>
    internal bool EncryptsCommands => _keys is not null;

    /// <summary>Whether the topic's records may hold secrets.</summary>
    public static bool AreIn(string topic) => IConnectors.HasSecrets(topic);

    /// <summary>A record's value as it may be shown: in the connectors' topics, with its secrets masked.</summary>
    public static byte[]? Shown(string topic, byte[]? value)
    {
        if (!AreIn(topic) || Parse(value) is not { } record)
            return value;
        return Mask(record) ? Bytes(record) : value;
    }

    /// <exception cref="IOException">The keys are not available now.</exception>
    internal async Task LoadAsync()
    {
        if (LoadKeys is not null)
            _keys = await LoadKeys();
    }

    /// <summary>The value to store for a connector's record.</summary>
    internal byte[] Encrypt(string connector, byte[] value)
    {
        if (Parse(value) is not { } record || Hide(record) is not { Count: > 0 } secrets)
            return value;
        if ((_keys ??= CreateKey?.Invoke()) is not { } current)
        {
            WarnOfPlaintext();
            return value;
        }

        record[Encrypted] = Convert.ToBase64String(current.Encrypt(
            Purpose(connector, record), JsonSerializer.SerializeToUtf8Bytes(secrets), RandomNumberGenerator.Fill));
        return Bytes(record);
    }

    /// <summary>A connector's record as it was given to <see cref="Encrypt"/>.</summary>
    /// <exception cref="CryptographicException">Its key is missing, or it was altered.</exception>
    internal byte[] Decrypt(string connector, byte[] value)
    {
        if (Parse(value) is not { } record || CiphertextOf(record) is not { } encrypted)
            return value;
        var plain = _keys?.Decrypt(Purpose(connector, record), encrypted) ?? throw new CryptographicException(
            $"The secrets of connector {connector} need the key {MasterKeys.IdOf(encrypted)}, which this node does not "
            + "have, or its record was altered. Add the key to encryption.master.key.file, or restore "
            + "connector-secrets.key in the data directory. If it is lost, give the connector its secrets again, or "
            + "delete it.");
        var secrets = JsonSerializer.Deserialize<Dictionary<string, string[]>>(plain)!;
        record.Remove(Encrypted);
        record[Properties] = Object(TextsOf(record[Properties])!.Select(
            shown => secrets.TryGetValue(shown.Key, out var real) ? new(real[0], real[1]) : shown));
        return Bytes(record);
    }

    /// <summary>The id of the key that encrypted a connector's record; null if none did.</summary>
    internal static string? KeyIdOf(byte[] value) =>
        Parse(value) is { } record && CiphertextOf(record) is { } encrypted ? MasterKeys.IdOf(encrypted) : null;

    /// <summary>Whether a connector's record holds secrets in another form than a write would give them now.</summary>
    internal bool IsOutdated(byte[]? value)
    {
        if (Parse(value) is not { } record)
            return false;
        if (CiphertextOf(record) is { } encrypted && MasterKeys.IdOf(encrypted) != _keys?.CurrentId)
            return true;

        // Beside its encrypted secrets, a record may have one that an earlier version did not recognize.
        if (Hide(record) is not { Count: > 0 })
            return false;
        if (EncryptsCommands || CreateKey is not null)
            return true;
        WarnOfPlaintext();
        return false;
    }

    internal byte[] EncryptCommand(byte[] value) => Bytes(new JsonObject
    {
        [Encrypted] = Convert.ToBase64String(_keys!.Encrypt(CommandPurpose, value, RandomNumberGenerator.Fill)),
    });

    /// <summary>Returns null if the message is not encrypted, and no bytes if this node lacks its key.</summary>
    internal byte[]? DecryptCommand(byte[] value) =>
        value.AsSpan().StartsWith("{\"encrypted\":"u8) && Parse(value) is { } record
        && CiphertextOf(record) is { } encrypted
            ? _keys?.Decrypt(CommandPurpose, encrypted) ?? []
            : null;

    private void WarnOfPlaintext()
    {
        if (Interlocked.Exchange(ref _hasWarned, true))
            return;
        log("Connector secrets are stored unencrypted, because there is no master key. Set "
            + "encryption.master.key.file to the same key on every worker.");
    }

    /// <summary>Masks the record's properties, and returns the real name and value for each masked one.</summary>
    private static Dictionary<string, string[]>? Hide(JsonObject record)
    {
        if (TextsOf(record[Properties]) is not { } properties)
            return null;
        var shown = Secrets.Hide(properties); // in the same order
        record[Properties] = Object(shown);
        return shown.Zip(properties).Where(it => it.First.Key != it.Second.Key || it.First.Value != it.Second.Value)
            .ToDictionary(it => it.First.Key, it => new[] { it.Second.Key, it.Second.Value });
    }

    /// <summary>Masks every secret in any depth. Returns whether there was one.</summary>
    private static bool Mask(JsonObject members)
    {
        var hasSecret = false;
        foreach (var (name, node) in members.ToList())
        {
            if (node is JsonObject inner)
                hasSecret |= Mask(inner);
            foreach (var item in (node as JsonArray)?.OfType<JsonObject>() ?? [])
                hasSecret |= Mask(item);
            if (node?.GetValueKind() != JsonValueKind.String || name == Encrypted)
                continue;
            var (key, text) = (Secrets.ShownKey(name), Secrets.Shown(name, (string)node!));
            if (key == name && text == (string)node!)
                continue;
            hasSecret = true;
            if (key != name)
                members.Remove(name);
            members[key] = text;
        }

        return hasSecret;
    }

    private static string Purpose(string connector, JsonObject record) =>
        $"connector {connector}\n{record[Properties]?.ToJsonString()}";

    private static byte[]? CiphertextOf(JsonObject record) =>
        record[Encrypted] is not { } node ? null
        : node.GetValueKind() == JsonValueKind.String && System.Buffers.Text.Base64.IsValid((string)node!)
            ? Convert.FromBase64String((string)node!)
            : [];

    private static Dictionary<string, string>? TextsOf(JsonNode? node) =>
        node is JsonObject members && members.All(member => member.Value?.GetValueKind() == JsonValueKind.String)
            ? members.ToDictionary(member => member.Key, member => (string)member.Value!)
            : null;

    private static JsonObject Object(IEnumerable<KeyValuePair<string, string>> texts) =>
        new(texts.Select(text => KeyValuePair.Create<string, JsonNode?>(text.Key, text.Value)));

    private static byte[] Bytes(JsonObject record) => Encoding.UTF8.GetBytes(record.ToJsonString());

    private static JsonObject? Parse(byte[]? value)
    {
        try
        {
            return value is null ? null
                : JsonNode.Parse(value, documentOptions: new() { AllowDuplicateProperties = false }) as JsonObject;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
