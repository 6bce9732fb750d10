using System.Globalization;
using System.Text;
using System.Text.Json;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Values;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>How a column is compared. Both databases use the form that the source's column calls for.</summary>
internal enum ValueForm
{
    Text,

    /// <summary>By a hash, because it may be long.</summary>
    Digest,

    /// <summary>As a number, of which 1.5 and 1.50 are one.</summary>
    Decimal,
    Float,

    /// <summary>As a document, whatever its spaces and the order of its members.</summary>
    Json,
}

/// <summary>The keys after one and up to another. A missing bound does not apply.</summary>
internal readonly record struct KeyRange(string[]? After, string[]? UpTo);

/// <summary>A row as its database prints it.</summary>
/// <param name="Id">The key, in a form that is equal in both databases.</param>
/// <param name="Values">The compared columns, of which the key's come first.</param>
internal sealed record CheckedRow(string Id, string[] Key, string?[] Values, string Checksum);

/// <summary>Reads checksums and rows of one table in one of the two databases.</summary>
internal sealed partial class CheckedTable
{
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = 1000 };

    private readonly CheckedDatabase _database;
    private readonly ChecksumSql _sql;
    private readonly IReadOnlyList<(Column Column, ValueForm Form)> _columns;
    private readonly Column[] _key;
    private readonly string[] _keyNames;
    private readonly string[] _texts;
    private readonly string _table;
    private readonly string _order;

    /// <param name="columns">The compared columns, of which the first <paramref name="keys"/> are the key.</param>
    public CheckedTable(CheckedDatabase database, TableName name, IReadOnlyList<(Column, ValueForm)> columns, int keys)
    {
        (_database, _sql, _columns) = (database, ChecksumSql.Of(database.Dialect), columns);
        _table = database.Dialect.Quote(name);
        _key = [.. _columns.Take(keys).Select(it => it.Column)];

        // In ORDER BY, a name alone would mean the text that is selected under it. MySQL sorts labels by their numbers.
        _keyNames = Array.ConvertAll(_key, column => database.Dialect.Quote(column.Name));
        _order = string.Join(", ", _key.Zip(_keyNames, (column, quoted) =>
            column.Logical.Subtype is "enum" or "set" ? $"CONCAT({_table}.{quoted})" : $"{_table}.{quoted}"));
        _texts = [.. _columns.Select(it => it.Form == ValueForm.Digest ? _sql.Digest(it.Column)
            : _sql.Text(it.Column, asJson: it.Form == ValueForm.Json))];
    }

    /// <summary>The condition for the rows that count. Bounds ignore it, so that they read only the key.</summary>
    public string? Filter { get; init; }

    /// <summary>Whether the rows of the tables that inherit from it must be left out.</summary>
    public bool HasChildren { get; init; }

    private string OwnRows => HasChildren ? $"ONLY {_table}" : _table;

    private string Filtered => Filter is null ? $"{OwnRows} WHERE" : $"{OwnRows} WHERE {Filter} AND";

    /// <param name="isMapped">Whether the target is of another product.</param>
    public static ValueForm FormOf(Column source, bool isMapped, bool isKey) => source.Kind switch
    {
        LogicalKind.Decimal when isMapped || isKey || source.Logical.Scale is not null => ValueForm.Decimal,
        LogicalKind.Float => ValueForm.Float,
        _ when isKey || source.IsShort => ValueForm.Text,
        LogicalKind.Json or LogicalKind.Array when isMapped => ValueForm.Json,
        LogicalKind.Integer or LogicalKind.Boolean or LogicalKind.Bits => ValueForm.Text,
        _ => source.Logical.IsTemporal ? ValueForm.Text : ValueForm.Digest,
    };

    /// <summary>The key that ends a range of so many rows; null if there are fewer.</summary>
    public async Task<string[]?> BoundAsync(string[]? after, int rows, CancellationToken cancellation)
    {
        var found = await _database.QueryAsync($"SELECT {string.Join(", ", _texts[.._key.Length])} "
            + $"FROM {OwnRows} WHERE {Within(new KeyRange(after, null))} ORDER BY {_order} LIMIT 1 OFFSET {rows - 1}",
            cancellation);
        return found is [var row] ? Array.ConvertAll(row, text => text!) : null;
    }

    /// <summary>Whether a range has more than so many rows. It reads no further.</summary>
    public async Task<bool> HasMoreAsync(KeyRange range, int rows, CancellationToken cancellation) =>
        await _database.QueryAsync($"SELECT 1 FROM {OwnRows} WHERE {Within(range)} "
            + $"{(_key.Length == 0 ? "" : $"ORDER BY {_order} ")}LIMIT 1 OFFSET {rows}", cancellation) is [_];

    public async Task<(long Rows, string? Sum)> ChecksumAsync(KeyRange range, CancellationToken cancellation)
    {
        var found = await _database.QueryAsync(
            $"SELECT COUNT(*), CONCAT(SUM({_sql.Checksum(_texts)})) FROM {Filtered} {Within(range)}", cancellation);
        var rows = long.Parse(found[0][0]!, CultureInfo.InvariantCulture);
        return (rows, rows == 0 ? null : found[0][1]);
    }

    /// <summary>The first rows of a range, in this database's order.</summary>
    public Task<List<CheckedRow>> PageAsync(KeyRange range, int rows, CancellationToken cancellation) =>
        ReadAsync($"{Within(range)} ORDER BY {_order} LIMIT {rows}", cancellation);

    /// <summary>The rows of some keys, by their ids.</summary>
    public async Task<Dictionary<string, CheckedRow>> FindAsync(
        IReadOnlyList<string[]> keys, CancellationToken cancellation) => keys.Count == 0 ? []
        : (await ReadAsync(Among(keys), cancellation)).DistinctBy(row => row.Id).ToDictionary(row => row.Id);

    /// <summary>The condition for the rows of a range.</summary>
    public string Within(KeyRange range) =>
        (range.After is null ? "TRUE" : _sql.Compare(_keyNames, Constants(range.After), isAfter: true))
        + (range.UpTo is null ? "" : " AND " + _sql.Compare(_keyNames, Constants(range.UpTo), isAfter: false));

    /// <summary>The condition for the rows of some keys.</summary>
    public string Among(IEnumerable<string[]> keys) => $"({string.Join(", ", _keyNames)}) IN "
        + $"({string.Join(", ", keys.Select(key => $"({string.Join(", ", Constants(key))})"))})";

    /// <summary>The columns in which two rows of one key differ.</summary>
    public IEnumerable<string> Differences(CheckedRow one, CheckedRow other) => one.Checksum == other.Checksum ? []
        : _columns.Where((it, i) => !AreEqual(it.Form, one.Values[i], other.Values[i])).Select(it => it.Column.Name);

    private static bool AreEqual(ValueForm form, string? one, string? other)
    {
        if (one is null || other is null || one == other)
            return one == other;
        if (form != ValueForm.Json)
            return Normalized(form, one) == Normalized(form, other);
        try
        {
            return JsonElement.DeepEquals(JsonElement.Parse(one, Deep), JsonElement.Parse(other, Deep));
        }
        catch (JsonException)
        {
            return false; // MariaDB keeps JSON in a column that takes any text.
        }
    }

    private static string Normalized(ValueForm form, string text) => form switch
    {
        ValueForm.Decimal when text.Contains('.', StringComparison.Ordinal) => text.TrimEnd('0').TrimEnd('.'),
        ValueForm.Float when double.TryParse(text, CultureInfo.InvariantCulture, out var number) =>
            (number == 0 ? 0 : number).ToString("R", CultureInfo.InvariantCulture),
        _ => text,
    };

    private string[] Constants(string[] key) => [.. _key.Zip(key, Constant)];

    private string Constant(Column column, string text) => column.Encoded is { } own
        ? _sql.Constant(own, Encoding.UTF8.GetString(Convert.FromHexString(text))) : _sql.Constant(column, text);

    private async Task<List<CheckedRow>> ReadAsync(string condition, CancellationToken cancellation)
    {
        var found = await _database.QueryAsync($"SELECT {string.Join(", ", _texts)}, {_sql.Checksum(_texts)} "
            + $"FROM {Filtered} {condition}", cancellation);
        return found.ConvertAll(row =>
        {
            var key = Array.ConvertAll(row[.._key.Length], text => text ?? "");
            var id = JsonSerializer.Serialize(key.Select((text, i) => Normalized(_columns[i].Form, text)));
            return new CheckedRow(id, key, row[..^1], row[^1] ?? "NULL");
        });
    }
}
