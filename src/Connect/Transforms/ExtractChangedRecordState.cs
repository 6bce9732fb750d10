using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Transforms;

/// <summary>
/// Debezium's ExtractChangedRecordState: adds headers that list the changed and the unchanged columns of an update.
/// Both are empty for other operations.
/// </summary>
internal sealed class ExtractChangedRecordState(TransformOptions options) : ITransform
{
    private static readonly Schema Names = Schema.ArrayOf(Schema.String.AsOptional());
    private readonly string? _changed = options.Optional("header.changed.name");
    private readonly string? _unchanged = options.Optional("header.unchanged.name");

    public ConnectRecord Apply(ConnectRecord record)
    {
        if (!record.Value.IsNull && record.Envelope is null)
            return record;
        var (changed, unchanged) = (new List<string>(), new List<string>());
        if (record.Envelope?.Child("before") is { } before && record.Envelope.Child("after") is { } after)
        {
            for (var i = 0; i < after.Values.Count; i++)
            {
                var isSame = after.Values[i].IsUnchanged || before.At(i) == after.At(i);
                (isSame ? unchanged : changed).Add(after.Schema.Fields![i].Name);
            }
        }
        var headers = record.Headers.ToList();
        if (_changed is not null)
            headers.Add(new RecordHeader(_changed, Names, JsonText.Array(changed)));
        if (_unchanged is not null)
            headers.Add(new RecordHeader(_unchanged, Names, JsonText.Array(unchanged)));
        return record with { Headers = headers };
    }

    public ConnectRecord Locate(ConnectRecord row) => row;
}
