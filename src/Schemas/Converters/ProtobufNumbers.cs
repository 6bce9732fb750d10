using Google.Protobuf.Reflection;
using Millrace.Schemas.Formats;

namespace Millrace.Schemas.Converters;

/// <summary>
/// Numbers the fields of one generated message so that consumers of the subject's earlier versions read them right:
/// a field keeps its number, a new one gets a number that was never used, and a dropped one's is reserved.
/// </summary>
internal sealed class ProtobufNumbers
{
    /// <summary>Protobuf reserves the numbers from here, and those of the lists of nulls follow.</summary>
    private const int FirstReserved = 19_000;

    /// <summary>The message at this place in each version that has one, newest first.</summary>
    private readonly List<(ProtobufSchema File, DescriptorProto Message)> _versions;

    private ProtobufNumbers(IEnumerable<(ProtobufSchema File, string? Name)> places) => _versions =
    [
        .. places.Where(it => it.Name is not null && it.File.Messages.ContainsKey(it.Name))
            .Select(it => (it.File, it.File.Messages[it.Name!])),
    ];

    /// <summary>Numbers fields by their positions, as in a subject's first version.</summary>
    public static ProtobufNumbers None { get; } = new([]);

    /// <param name="versions">The subject's versions, newest first.</param>
    public static ProtobufNumbers Of(IEnumerable<ProtobufSchema> versions) =>
        new(versions.Select(file => (file, file.MessageAt([]))));

    /// <summary>Returns the numbers of the message that is a field's type.</summary>
    public ProtobufNumbers Inside(string field) =>
        new(_versions.Select(version => (version.File, Find(version, field)?.TypeName)));

    /// <summary>Returns each field's number, and the ranges to reserve.</summary>
    public (int[] Numbers, List<string> Reserved) Assign(IReadOnlyList<(string Name, string Type)> fields)
    {
        var highest = _versions.SelectMany(version => version.Message.Fields.Select(field => field.Number)
                .Concat(version.Message.ReservedRanges.Select(range => range.End - 1)))
            .Where(number => number < FirstReserved).DefaultIfEmpty().Max();
        var (numbers, taken) = (new int[fields.Count], new SortedSet<int>());
        foreach (var (i, (name, type)) in fields.Index())
        {
            numbers[i] = Known(name, type) is { } known && !taken.Contains(known) ? known : ++highest;
            taken.Add(numbers[i]);
        }
        var (reserved, next) = (new List<string>(), 1);
        foreach (var number in taken.Where(number => number <= highest).Append(highest + 1))
        {
            if (number > next)
                reserved.Add(number == next + 1 ? $"{next}" : $"{next} to {number - 1}");
            next = number + 1;
        }
        return (numbers, reserved);
    }

    private static FieldDescriptorProto? Find((ProtobufSchema File, DescriptorProto Message) version, string name) =>
        version.Message.Fields.Find(field => version.File.ParamsOf(field) is var parameters
            && !parameters.Any(it => it.Key == ProtobufText.NullsOf)
            && (parameters.FirstOrDefault(it => it.Key == ProtobufText.FieldName).Value ?? field.Name) == name);

    private static bool HasType(FieldDescriptorProto field, string type) => field.TypeName.Length > 0
        ? field.TypeName.EndsWith($".{type.TrimStart('.')}", StringComparison.Ordinal)
        : $"{field.type}".Equals($"Type{type}", StringComparison.OrdinalIgnoreCase);

    /// <summary>A field that returns with its type gets its number back, if that has stayed reserved.</summary>
    private int? Known(string name, string type)
    {
        if (_versions is not [var latest, ..])
            return null;
        return Find(latest, name)?.Number ?? _versions.Skip(1).Select(version => Find(version, name))
            .FirstOrDefault(field => field is not null && HasType(field, type)
                && latest.Message.ReservedRanges.Exists(it =>
                    it.Start <= field.Number && field.Number < it.End))?.Number;
    }
}
