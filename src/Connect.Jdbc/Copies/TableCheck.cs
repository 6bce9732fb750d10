using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>One table in both databases, and what its comparison has found.</summary>
internal sealed class TableCheck
{
    /// <param name="copy">The target's table, which has the columns.</param>
    /// <param name="others">The compared columns that are not of the key.</param>
    public TableCheck(Database source, Database target, CopiedTable table, Table copy, IEnumerable<CopiedColumn> others)
    {
        var key = table.Source.Key.Select(name => table.Column(name)!).ToList();
        var columns = key.Select(column => (column, Form: FormOf(column, isKey: true)))
            .Concat(others.Select(column => (column, Form: FormOf(column, isKey: false)))).ToList();
        Name = table.Source.FullName;
        Source = new(CheckedDatabase.Of(source), table.Source.Name,
            columns.ConvertAll(it => (it.column.Source, it.Form)), key.Count);
        Target = new(CheckedDatabase.Of(target), table.Name,
            columns.ConvertAll(it => (InTarget(it.column), it.Form)), key.Count);
        SortsAlike = key.TrueForAll(column => column.Mapped is null || column.Source.Logical
            is { IsNumeric: true } or { IsTemporal: true } or { Kind: LogicalKind.Bytes or LogicalKind.Uuid });

        Column InTarget(CopiedColumn column) => copy.Columns.First(other => other.Name == column.Name);
    }

    /// <summary>The table's full name in the source.</summary>
    public string Name { get; }

    public CheckedTable Source { get; }

    public CheckedTable Target { get; }

    /// <summary>Whether a range is likely to have the same keys in both. Only the speed depends on it.</summary>
    public bool SortsAlike { get; }

    public long Rows { get; set; }

    public long Different { get; set; }

    public long Repaired { get; set; }

    /// <summary>The rows that differed, but never stood still long enough to be judged.</summary>
    public long Changing { get; set; }

    public override string ToString() => $"{Name}: {Rows} rows of the source, {Different} differ"
        + (Repaired == 0 ? "" : $"; {Repaired} repaired")
        + (Changing == 0 ? "" : $"; {Changing} changed during the comparison");

    public static ValueForm FormOf(CopiedColumn column, bool isKey) => column.Source.Kind switch
    {
        LogicalKind.Decimal when column.Mapped is not null || isKey || column.Source.Logical.Scale is not null =>
            ValueForm.Decimal,
        LogicalKind.Float => ValueForm.Float,
        _ when isKey => ValueForm.Text,
        LogicalKind.Json or LogicalKind.Array when column.Mapped is not null => ValueForm.Json,
        LogicalKind.Integer or LogicalKind.Boolean or LogicalKind.Bits => ValueForm.Text,
        _ => column.Source.Logical.IsTemporal ? ValueForm.Text : ValueForm.Digest,
    };
}
