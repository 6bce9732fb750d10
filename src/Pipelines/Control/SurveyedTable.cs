using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Products;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Control;

/// <summary>A table or collection of a pipeline's source.</summary>
/// <param name="Whole">As the database has it.</param>
/// <param name="Published">With the capture's masks, and without its excluded columns.</param>
/// <param name="Listed">See <see cref="SourceScheme.ListedNameOf"/>.</param>
internal sealed record SurveyedTable(DescribedTable Whole, DescribedTable Published, string Listed)
{
    public JournalTable Names => Whole.Table.Names;

    /// <summary>A document always has one.</summary>
    public bool HasKey => Whole.Key.Count > 0 || IsCollection;

    public bool IsCollection => Whole is { Row: null, Creation: null };

    /// <summary>Why the table cannot be copied; null if it can.</summary>
    public string? Obstacle => Whole.Creation?.Problem;

    /// <summary>Empty for a collection.</summary>
    public IEnumerable<SurveyedColumn> Columns
    {
        get
        {
            var fields = (Whole.Row?.Fields ?? []).ToDictionary(it => it.Name, it => it.Schema);
            var defined = (Whole.WithoutOutline().Creation?.Table.Columns ?? []).ToDictionary(it => it.Name);
            return fields.Keys.Union(defined.Keys).Union(Whole.Table.Uncaptured).Select(name =>
                new SurveyedColumn(name, fields.GetValueOrDefault(name), defined.GetValueOrDefault(name))
                {
                    IsKey = Whole.Key.Contains(name),
                });
        }
    }

    /// <summary>The definitions as the database has them.</summary>
    public static List<TableDefinition> DefinitionsOf(IEnumerable<SurveyedTable> tables) =>
        [.. tables.Select(table => table.Whole.Creation?.Table).OfType<TableDefinition>()];

    /// <summary>Whether it is a collection whose fields a name of a rule may select.</summary>
    public bool MayHaveField(string name) => IsCollection
        && FieldPaths.MayConcern(TableSelection.Expression(name, TableSelection.ColumnParts), Names.FullName);

    public bool HasOtherColumns(TableSelection before, TableSelection after) =>
        HidesMoreFields(before, after) || HidesMoreFields(after, before) || Columns.Any(column =>
            before.Masks(Listed, column.Name) != after.Masks(Listed, column.Name)
            || before.Omits(Listed, column.Name) != after.Omits(Listed, column.Name));

    /// <summary>Whether a column that was in clear is now masked or left out.</summary>
    public bool HidesMore(TableSelection before, TableSelection after) =>
        HidesMoreFields(before, after) || Columns.Any(column =>
            !before.Masks(Listed, column.Name) && !before.Omits(Listed, column.Name)
            && (after.Masks(Listed, column.Name) || after.Omits(Listed, column.Name)));

    private bool HidesMoreFields(TableSelection one, TableSelection other) =>
        IsCollection && other.RulesOfFields(Listed).Except(one.RulesOfFields(Listed)).Any();
}

/// <summary>Pairs a column's definition with the schema of its field in events. It may lack either.</summary>
internal sealed record SurveyedColumn(string Name, Schema? Field, ColumnDefinition? Definition)
{
    public DataType Type => DataType.Of(Field);

    public bool IsKey { get; init; }

    public bool IsInEvents => Field is not null;

    public bool IsGenerated => Definition?.Generated is not null;

    /// <summary>Whether the type allows fewer values than its limits say, as a domain can.</summary>
    public bool IsRestricted => Definition?.BaseType is not null;

    public bool HoldsMask => !IsRestricted && Type is { Kind: LogicalKind.String, Subtype: null }
        && !(Type.Length < TableSelection.MaskLength);
}
