using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Millrace.Base.Config;
using Millrace.Connect;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>Computes with the secret. Targets store the results, so no formula may change. Immutable.</summary>
internal sealed class PseudonymKey(byte[] secret)
{
    /// <summary>Stands in the place of a reference in messages and checkpoints.</summary>
    public const string Own = "the key that Millrace has made";

    /// <summary>The code of a stop because the key is not the one that the target was written with.</summary>
    public const string Changed = "pseudonym_key_changed";

    public const string GiveKey =
        "write the output of 'openssl rand -hex 32' to a file, and give --pseudonym-key '${file:PATH}'";

    public const string Recover = "restore the server from a backup with its secrets. Or, to replace all pseudonyms, "
        + GiveKey;

    private const int MinBytes = 32, MaxShiftDays = 365, HashBytes = HMACSHA256.HashSizeInBytes;

    /// <summary>No UTF-8 begins with these bytes, so no value's pseudonym reveals a shift.</summary>
    private const byte OfShift = 0xFF, OfCheck = 0xFE;

    /// <summary>The thread's last key, since preparing one costs more than a short value's hash.</summary>
    [ThreadStatic]
    private static (PseudonymKey Key, IncrementalHash Hmac)? _prepared;

    public string Check => Convert.ToHexStringLower(Hash([OfCheck], stackalloc byte[HashBytes])[..8]);

    /// <param name="sink">The properties of the pipeline's sink, with their references resolved.</param>
    /// <exception cref="ConnectorException">The rules need a key, and it is missing or short.</exception>
    public static PseudonymKey Of(PseudonymRules rules, IReadOnlyDictionary<string, string> sink)
    {
        var given = sink.GetValueOrDefault(PipelineSettings.PseudonymKeyProperty);
        var secret = Encoding.UTF8.GetBytes(given ?? sink.GetValueOrDefault(PipelineSettings.OwnKeyProperty, ""));
        if (secret.Length >= MinBytes || !rules.NeedsKey)
            return new PseudonymKey(secret);
        throw rules.Options.PseudonymKey is null
            ? new ConnectorException("the pipeline has lost the key of its pseudonyms", Recover) { Code = Changed }
            : new ConnectorException($"hmac and shift need a key of at least {MinBytes} bytes", GiveKey);
    }

    /// <summary>The change of the sink's own key. Only rules that have needed no key so far get a new one.</summary>
    /// <param name="sink">The sink's properties before the change.</param>
    /// <exception cref="ConnectorException">Under these defaults, the user must give the key.</exception>
    public static Dictionary<string, string> ChangeOf(
        PseudonymRules before, PseudonymRules after, IReadOnlyDictionary<string, string> sink, Compatibility defaults)
    {
        if (after.Options.PseudonymKey is not null)
            return new() { [PipelineSettings.OwnKeyProperty] = "" };
        if (!after.NeedsKey || before.NeedsKey || sink.ContainsKey(PipelineSettings.OwnKeyProperty))
            return [];
        if (!defaults.MakesPseudonymKey)
            throw new ConnectorException($"hmac and shift need a key of at least {MinBytes} bytes", GiveKey);
        return new() { [PipelineSettings.OwnKeyProperty] = RandomNumberGenerator.GetHexString(2 * MinBytes) };
    }

    /// <summary>All 256 bits are kept, so that two values never get one pseudonym in practice.</summary>
    public Value PseudonymOf(Value text)
    {
        var digits = new byte[2 * HashBytes];
        Convert.TryToHexStringLower(Hash(text.Utf8.Span, stackalloc byte[HashBytes]), digits, out _);
        return Value.OfUtf8(digits);
    }

    /// <inheritdoc cref="PseudonymOf(Value)"/>
    public string PseudonymOf(string text) => PseudonymOf(Value.Of(text)).ToString();

    /// <summary>By how many days a person's dates go back. It is never 0.</summary>
    public int ShiftOf(string person)
    {
        var hash = Hash([OfShift, .. Encoding.UTF8.GetBytes(person)], stackalloc byte[HashBytes]);
        return 1 + (int)(BinaryPrimitives.ReadUInt32BigEndian(hash) % MaxShiftDays);
    }

    private Span<byte> Hash(scoped ReadOnlySpan<byte> data, Span<byte> hash)
    {
        if (_prepared is not var (key, hmac) || key != this)
        {
            _prepared?.Hmac.Dispose();
            _prepared = (this, hmac = IncrementalHash.CreateHMAC(HashAlgorithmName.SHA256, secret));
        }
        hmac.AppendData(data);
        hmac.GetHashAndReset(hash);
        return hash;
    }
}
