using Millrace.Connect.Config;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>
/// Says how the values of a type become the text that is hashed, so that equal values get one pseudonym. An event does
/// not show whether a text ignores case, so each command stores the forms in
/// <see cref="PipelineDefinition.HashedForms"/>, where every session, comparison and erasure finds the same.
/// </summary>
internal static class TextForms
{
    /// <summary>Definitions store these names.</summary>
    public const string Plain = "plain", Lower = "lower", LowerAscii = "lower_ascii", Trimmed = "trimmed";

    /// <inheritdoc cref="Plain"/>
    public const string Number = "number", Address = "address", Encoded = "encoded";

    /// <summary>Returns null for a type without a canonical text.</summary>
    public static string? Of(ColumnDefinition column) => Of(column.BaseType ?? column.Type);

    /// <summary>Returns a definition with the forms of the tables' hashed columns. A column that is gone keeps its
    /// form, because the journal may still have its values.</summary>
    public static async Task<PipelineDefinition> DecideAsync(PipelineDefinition wanted, List<TableDefinition> tables,
        SourceScheme source, ConnectorConfig capture, CancellationToken cancellation)
    {
        var rules = new PseudonymRules(wanted);
        var forms = rules.NeedsKey ? wanted.HashedForms?.ToDictionary() ?? [] : [];
        string? lower = null;
        foreach (var table in tables)
        {
            foreach (var column in table.Columns)
            {
                var name = $"{table.FullName}.{column.Name}";
                var form = RuleHashing(rules, table, column) is null ? null : Of(column);
                if (form == Lower)
                    form = lower ??= LowerIn(await source.FactsAsync(capture, cancellation));
                if (form is null or Plain)
                    forms.Remove(name);
                else
                    forms[name] = form;
            }
        }
        return wanted with { HashedForms = forms.Count == 0 ? null : forms };
    }

    /// <summary>The hashed columns whose types have another form than the stored one.</summary>
    public static IEnumerable<(ColumnDefinition Column, PseudonymRule Rule)> OutdatedIn(
        PseudonymRules rules, TableDefinition table)
    {
        foreach (var column in table.Columns)
        {
            var stored = rules.FormOf(table.FullName, column.Name);
            if (RuleHashing(rules, table, column) is { } rule && Of(column) != (stored == LowerAscii ? Lower : stored))
                yield return (column, rule);
        }
    }

    /// <summary>The rule that hashes a column's values: its own, or a shift by it.</summary>
    private static PseudonymRule? RuleHashing(PseudonymRules rules, TableDefinition table, ColumnDefinition column) =>
        rules.RuleOf(table.FullName, column.Name) is { Method: PseudonymRule.Hmac } own
            ? column.Generated is null ? own : null
            : table.Columns.Select(it => rules.RuleOf(table.FullName, it.Name))
                .FirstOrDefault(rule => rule?.Method == PseudonymRule.Shift && rule.Argument == column.Name);

    /// <summary>In the locale C, letters outside ASCII have no case, so folding them would merge different keys.
    /// </summary>
    private static string LowerIn(DatabaseFacts facts) =>
        (facts.Collation is { Provider: "libc", CaseLocale: { } letters } ? letters : facts.Collation?.Locale)
            is "C" or "POSIX" ? LowerAscii : Lower;

    private static string? Of(string type) => type.Split('(')[0].Split('.')[^1] switch
    {
        _ when type is [.. var element, '[', ']'] => Of(element) == Plain ? Encoded : null,
        "citext" => Lower,
        "character" or "bpchar" => Trimmed,
        "numeric" or "decimal" => Number,
        "inet" => Address,
        "bytea" or "binary" or "varbinary" or "tinyblob" or "blob" or "mediumblob" or "longblob" => Encoded,
        "uuid" or "cidr" or "macaddr" or "inet4" or "inet6" => Plain,
        _ => ColumnTypes.IsInteger(type) || ColumnTypes.IsText(type) ? Plain : null,
    };
}
