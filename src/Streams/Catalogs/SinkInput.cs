using Millrace.Streams.Planning;

namespace Millrace.Streams.Catalogs;

/// <summary>What a sink's connector was configured for. A migration can change a source's table or view later.
/// </summary>
/// <param name="Types">By column. Change events carry their own types, so a table has none here.</param>
public sealed record SinkInput(string Topic, IReadOnlyDictionary<string, string> Types)
{
    internal static SinkInput Of(Relation input) => new(input.Topic!, input.Columns
        .Where(column => input.Plan is not null && column.Type.Leaf.Labels is null)
        .ToDictionary(column => column.Name, column => $"{column.Type}"));

    /// <summary>Returns null if the sink still fits its input.</summary>
    internal string? DifferenceFrom(Relation input) => input.Topic != Topic ? $"has the new topic {input.Topic}"
        : Of(input).Types.Where(it => Types.GetValueOrDefault(it.Key, it.Value) != it.Value)
            .Select(it => $"has the new type {it.Value} in column \"{it.Key}\"").FirstOrDefault()
            ?? Types.Keys.Except(input.Columns.Select(column => column.Name))
                .Select(name => $"has lost its column \"{name}\"").FirstOrDefault();
}
