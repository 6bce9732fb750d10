using System.Text.Unicode;
using Millrace.Schemas.Json;
using Millrace.Streams.Formats;
using Millrace.Streams.Inputs;
using Millrace.Streams.Operators;

namespace Millrace.Streams.Queries;

/// <summary>Describes what a query drops, as JSON. The result is valid until the next call.</summary>
internal sealed class DroppedEncoder
{
    private readonly JsonOutput _json = new();

    public ReadOnlySpan<byte> Encode(DroppedRecord record, RecordPlace? place)
    {
        Begin(record.Reason, record.Message, place);
        foreach (var (name, bytes) in new[] { ("key", record.Key), ("value", record.Value) })
        {
            if (bytes is null)
                continue;
            _json.Raw(Utf8.IsValid(bytes) ? $",\"{name}\":" : $",\"{name}_base64\":");
            if (Utf8.IsValid(bytes))
                _json.String(bytes.AsSpan());
            else
                _json.Base64(bytes);
        }
        _json.Raw((byte)'}');
        return _json.Written;
    }

    public ReadOnlySpan<byte> Encode(DroppedRow row, RecordPlace? place)
    {
        Begin(row.Reason, row.Message, place);
        _json.Raw(",\"row\":");
        _json.Raw(new RowEncoder(row.Columns) { OmitsNulls = true }.Encode(row.Row));
        _json.Raw((byte)'}');
        return _json.Written;
    }

    private void Begin(string reason, string message, RecordPlace? place)
    {
        _json.Clear();
        _json.Raw($"{{\"reason\":\"{reason}\",\"message\":");
        _json.String(message);
        if (place is not var (topic, partition, offset))
            return;
        _json.Raw($",\"topic\":\"{topic}\",");
        _json.Raw($"\"partition\":{partition},\"offset\":{offset}");
    }
}
