namespace Millrace.Generator;

/// <summary>An inclusive range of versions.</summary>
internal readonly record struct Versions(int Low, int High)
{
    public bool Covers(Versions other) => Low <= other.Low && other.High <= High;

    public bool Contains(int version) => Low <= version && version <= High;
}

/// <summary>A field of a message: its type, the versions that contain it, and its default.</summary>
internal sealed record Field(
    string Name, string Type, bool IsArray, Versions Versions, Versions? Nullable, string? Default, int? Tag)
{
    /// <summary>The structure's own fields where <see cref="Type"/> names a structure declared here.</summary>
    public List<Field> Children { get; } = [];

    public bool IsStruct => char.IsUpper(Type[0]);

    /// <summary>Whether the field is generated as the enum of Kafka's error codes.</summary>
    public bool IsErrorCode => Type == "int16" && Name.EndsWith("ErrorCode", StringComparison.Ordinal);

    /// <summary>Whether the field is a human-readable message, which may echo client input.</summary>
    public bool IsErrorMessage =>
        Type == "string" && (Name.EndsWith("ErrorMessage", StringComparison.Ordinal) || Name == "StatusDetail");
}

/// <summary>A structure with a name: a request, a response, a record, or a part of one.</summary>
internal sealed record Struct(string Name, List<Field> Fields);

/// <summary>One message in all its versions, with the structures that only this message uses.</summary>
internal sealed record Message(string Name, Versions Versions, int? FirstFlexible)
{
    /// <summary>The newest stable version. Higher versions are defined but not served.</summary>
    public int NewestStable { get; init; } = Versions.High;

    public List<Field> Fields { get; } = [];

    public List<Struct> SharedStructs { get; } = [];

    /// <summary>Every structure of the message, each once, in the order of first mention.</summary>
    public IEnumerable<Struct> Structs()
    {
        foreach (var shared in SharedStructs)
            yield return shared;
        foreach (var nested in Nested(Fields))
            yield return nested;
    }

    private static IEnumerable<Struct> Nested(List<Field> fields)
    {
        foreach (var field in fields.Where(field => field.Children.Count > 0))
        {
            yield return new Struct(field.Type, field.Children);
            foreach (var inner in Nested(field.Children))
                yield return inner;
        }
    }
}

/// <summary>A specification file: an API with its request and response, or one log record.</summary>
internal sealed record Spec(string Name, string Summary, int? ApiKey, List<Message> Messages)
{
    /// <summary>Whether instances, including their nested structures, are pooled and reused.</summary>
    public bool IsRecycled { get; init; }
}
