using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Millrace.Connect;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>Computes with the secret. Targets store the results, so no formula may change. Immutable.</summary>
internal sealed class PseudonymKey(byte[] secret)
{
    private const int MinBytes = 32, MaxShiftDays = 365;

    /// <summary>No UTF-8 begins with these bytes, so no value's pseudonym reveals a shift.</summary>
    private const byte OfShift = 0xFF, OfCheck = 0xFE;

    public string Check => Convert.ToHexStringLower(Hash([OfCheck]), 0, 8);

    /// <param name="sink">The properties of the pipeline's sink, with their references resolved.</param>
    /// <exception cref="ConnectorException">The rules need a key, and it is missing or short.</exception>
    public static PseudonymKey Of(PseudonymRules rules, IReadOnlyDictionary<string, string> sink)
    {
        var secret = Encoding.UTF8.GetBytes(sink.GetValueOrDefault(PipelineSettings.PseudonymKeyProperty, ""));
        return secret.Length >= MinBytes || !rules.NeedsKey ? new PseudonymKey(secret) : throw new ConnectorException(
            $"hmac and shift need a key of at least {MinBytes} bytes",
            "write the output of 'openssl rand -hex 32' to a file, and give --pseudonym-key '${file:PATH}'");
    }

    /// <summary>All 256 bits are kept, so that two values never get one pseudonym in practice.</summary>
    public string PseudonymOf(string text) => Convert.ToHexStringLower(Hash(Encoding.UTF8.GetBytes(text)));

    /// <summary>By how many days a person's dates go back. It is never 0.</summary>
    public int ShiftOf(string person)
    {
        var hash = Hash([OfShift, .. Encoding.UTF8.GetBytes(person)]);
        return 1 + (int)(BinaryPrimitives.ReadUInt32BigEndian(hash) % MaxShiftDays);
    }

    private byte[] Hash(byte[] data) => HMACSHA256.HashData(secret, data);
}
