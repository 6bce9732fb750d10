using System.Text.Json;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>
/// Removes <c>{"schema": ..., "payload": ...}</c>, which Kafka Connect's JsonConverter puts around a key or value. A
/// schema is parsed once, and then recognised by its bytes.
/// </summary>
internal sealed class JsonFrame
{
    private byte[] _prefix = [];

    /// <summary>The schema of the last payload; null if it had none.</summary>
    public Schema? Schema { get; private set; }

    /// <summary>Returns the payload, or else the same bytes.</summary>
    /// <exception cref="FormatException">The schema is none of Kafka Connect.</exception>
    public ReadOnlySpan<byte> Payload(ReadOnlySpan<byte> json)
    {
        if (_prefix.Length == 0 || !json.StartsWith(_prefix))
        {
            _prefix = [];
            Schema = null;
            if (json[..Math.Min(json.Length, 24)].IndexOf("\"schema\""u8) > 0)
                ReadPrefix(json);
        }
        if (_prefix.Length == 0)
            return json;
        return json.TrimEnd(" \t\r\n"u8) is [.., (byte)'}'] whole ? whole[_prefix.Length..^1]
            : throw new JsonException("The envelope is not closed.");
    }

    private static bool IsAt(ref Utf8JsonReader reader, ReadOnlySpan<byte> member) =>
        reader.Read() && reader.TokenType == JsonTokenType.PropertyName && reader.ValueTextEquals(member);

    private void ReadPrefix(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json);
        if (!reader.Read() || !IsAt(ref reader, "schema"u8) || !reader.Read())
            return;
        var isSchema = reader.TokenType == JsonTokenType.Null
            || (reader.TokenType == JsonTokenType.StartObject && JsonValues.NamesOf(reader).Contains("type"));
        reader.Skip();
        if (!isSchema || !IsAt(ref reader, "payload"u8))
            return;
        var prefix = json[..(int)reader.BytesConsumed];
        Schema = new JsonConverter(withSchemas: true, replaceNull: false).Read("", [.. prefix, .. "null}"u8]).Schema;
        _prefix = prefix.ToArray();
    }
}
