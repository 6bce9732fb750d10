using System.Text.RegularExpressions;
using Millrace.Connect.Config;

namespace Millrace.Pipelines.Control;

/// <summary>
/// The tables that a pipeline copies and the columns that it masks, as the expressions in its source's properties. A
/// user names them as TABLE or SCHEMA.TABLE, with * for any text.
/// </summary>
public sealed class TableSelection(ConnectorConfig source)
{
    public const int MaskLength = 3;
    internal const string TablesProperty = "table.include.list";
    internal const string CollectionsProperty = "collection.include.list";
    internal const string MaskProperty = "column.mask.with.3.chars";
    private const string OffsetsTable = "millrace_sink_offsets";

    private readonly IReadOnlyList<UserPattern> _tables =
        [.. PatternsOf(source, TablesProperty), .. PatternsOf(source, CollectionsProperty)];

    private readonly IReadOnlyList<UserPattern> _masks = PatternsOf(source, MaskProperty);

    public bool Includes(string table) => _tables.Any(pattern => pattern.IsMatch(table));

    public bool Masks(string table, string column) => _masks.Any(pattern => pattern.IsMatch($"{table}.{column}"));

    /// <summary>One expression, in which each name of the request occurs once.</summary>
    internal static string TablesOf(PipelineRequest request) => ConnectorConfig.Join(
        TablesProperty, [$@"(?!(?:{Excluded(request)})\z)(?:{string.Join('|', Included(request))})"]);

    /// <summary>
    /// Whether a stored list is what 0.3.0 makes of the request: an expression for each table, with all exclusions.
    /// That form can be huge, so it is built only as far as it matches.
    /// </summary>
    internal static bool IsEarlierFormOf(PipelineRequest request, string stored)
    {
        var excluded = Excluded(request);
        return ConnectorConfig.Split(stored)
            .SequenceEqual(Included(request).Select(table => $"(?!(?:{excluded})$){table}"));
    }

    internal static string MasksOf(PipelineRequest request) =>
        ConnectorConfig.Join(MaskProperty, request.Mask.Select(name => Expression(name, 3)));

    /// <summary>The names that select nothing. A misspelt one would copy what was to be hidden.</summary>
    /// <param name="names">As the user gave them.</param>
    /// <param name="existing">Full names.</param>
    /// <param name="parts">2 for tables, 3 for columns.</param>
    internal static IEnumerable<string> Unmatched(IEnumerable<string> names, IEnumerable<string> existing, int parts) =>
        names.Where(name => !existing.Any(new UserPattern(name, Expression(name, parts), isForNames: true).IsMatch));

    internal static string Expression(string name, int parts) => (name.Split('.').Length < parts ? @"[^.]+\." : "")
        + string.Join(".*", name.Split('*').Select(Regex.Escape));

    private static IEnumerable<string> Included(PipelineRequest request) =>
        request.Tables.DefaultIfEmpty("*").Select(name => Expression(name, 2));

    /// <summary>The source may itself be a pipeline's target, so the sink's offsets are always left out.</summary>
    private static string Excluded(PipelineRequest request) =>
        string.Join('|', request.Exclude.Append(OffsetsTable).Select(name => Expression(name, 2)));

    private static IReadOnlyList<UserPattern> PatternsOf(ConnectorConfig source, string property) =>
        ConnectorConfig.Regexes(property, source.Given.GetValueOrDefault(property, ""));
}
