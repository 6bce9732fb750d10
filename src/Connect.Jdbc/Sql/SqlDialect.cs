using System.Collections.Concurrent;
using System.Globalization;
using System.Text.RegularExpressions;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Values;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Sql;

/// <summary>
/// The SQL text of one database product. Every name in a statement passes <see cref="Quote(string)"/>, and every value
/// that is not a parameter passes <see cref="Literal"/> or <see cref="Constant"/>.
/// </summary>
internal abstract partial class SqlDialect
{
    private const int MaxSharedTypes = 1000;

    private readonly ConcurrentDictionary<string, DataType> _types = [];

    /// <summary>The years 1 to 9999, as <see cref="Temporal.Seconds"/>.</summary>
    public static (long Min, long Max) FourDigitYears => (-62_135_596_800, 253_402_300_799);

    public abstract string Product { get; }

    /// <summary>Whether a name that is not quoted means its lower-case form.</summary>
    public virtual bool FoldsNames => false;

    /// <summary>Whether a change of the schema leaves the open transaction open.</summary>
    public virtual bool HasTransactionalDdl => true;

    /// <summary>Whether primary, unique and foreign keys have any effect on writes.</summary>
    public virtual bool EnforcesKeys => true;

    /// <summary>Whether a date can be zero or invalid, such as 0000-00-00.</summary>
    public virtual bool HasInvalidDates => false;

    /// <summary>Whether <see cref="AsText"/> also serves types such as arrays, decimals and geometries.</summary>
    public virtual bool HasTextForEveryType => false;

    /// <summary>Null if the product takes no documents, so that the mode is <see cref="DocumentMode.None"/>.</summary>
    public virtual DocumentDialect? Documents => null;

    public abstract string Quote(string name);

    public string Quote(TableName table) => (table.Schema is null ? "" : Quote(table.Schema) + ".") + Quote(table.Name);

    /// <summary>A table as a query, an update or a delete names it.</summary>
    public string RowsOf(Table table) => (table.HasChildren ? "ONLY " : "") + Quote(table.Name);

    public string Quote(IEnumerable<Column> columns) => string.Join(", ", columns.Select(column => Quote(column.Name)));

    /// <summary>Whether the database takes a name as it is, without cutting it.</summary>
    public abstract bool Fits(string name);

    public abstract string Literal(string text);

    /// <summary>The type of the column that is created for a field.</summary>
    public abstract string TypeOf(RecordField field);

    /// <summary>The values of a type, as the catalog or <see cref="TypeOf"/> names it.</summary>
    public DataType Parse(string declared)
    {
        if (_types.TryGetValue(declared, out var shared))
            return shared;
        if (_types.Count >= MaxSharedTypes)
            _types.Clear();
        var sizes = Sizes().Match(declared);
        var name = sizes.Success ? declared.Remove(sizes.Index, sizes.Length) : declared;
        return _types[declared] = TypeNamed(name, Size(1), Size(2)) with { Label = declared };

        int? Size(int at) =>
            int.TryParse(sizes.Groups[at].ValueSpan, CultureInfo.InvariantCulture, out var size) ? size : null;
    }

    /// <summary>What a type with a <see cref="DataType.Subtype"/> changes beyond the limits that it shares with others.
    /// </summary>
    public virtual Loss LossOf(DataType from, Value value, DataType to) => Loss.None;

    /// <summary>The last change to the text of a value for a type of column.</summary>
    /// <exception cref="FormatException">The database has no such value.</exception>
    public abstract string Adjust(DataType column, string text);

    /// <summary>An expression that can be assigned to a column and compared with it, for a value's text.</summary>
    /// <exception cref="FormatException">The text is no value of the column's kind.</exception>
    public abstract string Constant(Column column, string text);

    /// <summary>An expression for a column of text, JSON or bytes, in the form in which a value for it is written.
    /// </summary>
    public abstract string AsText(Column column);

    /// <summary>An expression that joins others with ", ", and whose comparisons ignore their collations.</summary>
    public abstract string JoinExactly(IEnumerable<string> expressions);

    /// <summary>A query for at most so many rows.</summary>
    /// <param name="query">What follows SELECT.</param>
    public virtual string SelectFirst(int count, string query) => $"SELECT {query} LIMIT {count}";

    /// <summary>What follows ORDER BY to select one page of rows.</summary>
    public virtual string Page(int skipped, int count) => $"LIMIT {count} OFFSET {skipped}";

    /// <summary>A condition that a key column equals an expression exactly, whatever its collation.</summary>
    public virtual string SameKey(Column column, string stored, string given) => $"{stored} = {given}";

    /// <summary>The condition for the row of a record's key, or without a key for the rows of its values.</summary>
    public string HasKey(Row row) => string.Join(" AND ", row.Layout.Keys.Count == 0
        ? row.Layout.Columns.Select((column, i) => row.ConstantAt(i, this) is var given and not "NULL"
            ? SameValue(column, Quote(column.Name), given) : $"{Quote(column.Name)} IS NULL")
        : row.Layout.Columns.Take(row.Layout.Keys.Count)
            .Select((column, i) => SameKey(column, Quote(column.Name), row.ConstantAt(i, this))));

    /// <param name="name">The type's name without its sizes.</param>
    /// <param name="size">The first number in its parentheses.</param>
    /// <param name="scale">The second.</param>
    protected abstract DataType TypeNamed(string name, int? size, int? scale);

    /// <summary>The same as <see cref="SameKey"/> for a column of any type, as far as that can be compared.</summary>
    protected virtual string SameValue(Column column, string stored, string given) =>
        HasEquality(column) ? SameKey(column, stored, given) : "1 = 1";

    /// <summary>The assignment of an update.</summary>
    /// <param name="table">What names the row that is updated.</param>
    /// <param name="given">An expression of the column's type, if the column keeps an equal value.</param>
    protected string Assignment(string table, Column column, string given)
    {
        var (name, stored) = (Quote(column.Name), $"{table}.{Quote(column.Name)}");
        return !column.KeepsEqualValue ? $"{name} = {given}"
            : $"{name} = CASE WHEN {stored} = {given} THEN {stored} ELSE {given} END";
    }

    protected static bool HasEquality(Column column) => column.Logical is { IsNumeric: true } or { IsTemporal: true }
        or { Kind: LogicalKind.Uuid or LogicalKind.Bytes } or { Kind: LogicalKind.String, Subtype: null };

    protected static string ConcatWithCommas(IEnumerable<string> expressions) =>
        $"CONCAT({string.Join(", ', ', ", expressions)}, '')";

    /// <summary>The length that the source's column has, if its connector propagates types.</summary>
    protected static int? SourceLength(RecordField field, int max) =>
        field.Type is { Kind: LogicalKind.String, Length: { } length } && length <= max ? length : null;

    /// <summary>The decimal type for a field, within the product's limits.</summary>
    protected static string DecimalType(DataType type, int maxPrecision, int maxScale, int defaultScale)
    {
        var scale = type.Scale ?? defaultScale;
        var digits = type.Precision - Math.Min(scale, 0) ?? maxPrecision;
        return $"decimal({Math.Clamp(Math.Max(digits, scale), 1, maxPrecision)},{Math.Clamp(scale, 0, maxScale)})";
    }

    /// <summary>Returns a number's text, which is then safe to write without quotation marks.</summary>
    protected static string Number(string text) =>
        Numeral().IsMatch(text) ? text : throw new FormatException("the value is not a finite number");

    [GeneratedRegex(@"\(([0-9]+)(?:,(-?[0-9]+))?\)")]
    private static partial Regex Sizes();

    [GeneratedRegex(@"\A[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?\z")]
    private static partial Regex Numeral();
}
