using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Products;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Control;

/// <summary>A table or collection of a pipeline's source.</summary>
/// <param name="Whole">As the database has it.</param>
/// <param name="Published">With the capture's masks, and without its excluded columns.</param>
internal sealed record SurveyedTable(DescribedTable Whole, DescribedTable Published)
{
    public JournalTable Names => Whole.Table.Names;

    /// <inheritdoc cref="ListedNameOf"/>
    public string Listed => ListedNameOf(Names);

    /// <summary>A document always has one.</summary>
    public bool HasKey => Whole.Key.Count > 0 || Whole is { Row: null, Creation: null };

    /// <summary>Why the table cannot be copied; null if it can.</summary>
    public string? Obstacle => Whole.Creation?.Problem;

    /// <summary>Empty for a collection.</summary>
    public IEnumerable<SurveyedColumn> Columns
    {
        get
        {
            var fields = (Whole.Row?.Fields ?? []).ToDictionary(it => it.Name, it => it.Schema);
            var defined = (Whole.Creation?.Table.Columns ?? []).ToDictionary(it => it.Name);
            return fields.Keys.Union(defined.Keys).Select(name =>
                new SurveyedColumn(name, DataType.Of(fields.GetValueOrDefault(name)))
                {
                    IsKey = Whole.Key.Contains(name),
                    IsInEvents = fields.ContainsKey(name),
                    IsGenerated = defined.GetValueOrDefault(name)?.Generated is not null,
                    IsRestricted = defined.GetValueOrDefault(name)?.BaseType is not null,
                });
        }
    }

    /// <summary>The name that lists match: SCHEMA.TABLE, with the database for a product without schemas.</summary>
    public static string ListedNameOf(JournalTable table) => $"{table.Schema}.{table.Name}";

    public bool HasOtherColumns(TableSelection before, TableSelection after) => Columns.Any(column =>
        before.Masks(Listed, column.Name) != after.Masks(Listed, column.Name)
        || before.Omits(Listed, column.Name) != after.Omits(Listed, column.Name));
}

internal sealed record SurveyedColumn(string Name, DataType Type)
{
    public bool IsKey { get; init; }

    public bool IsInEvents { get; init; }

    public bool IsGenerated { get; init; }

    /// <summary>Whether the type allows fewer values than its limits say, as a domain can.</summary>
    public bool IsRestricted { get; init; }
}
