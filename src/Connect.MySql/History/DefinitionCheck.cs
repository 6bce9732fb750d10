using System.Text.RegularExpressions;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Servers;
using Millrace.Connect.MySql.Types;

namespace Millrace.Connect.MySql.History;

/// <summary>
/// Finds DDL that is not in the binlog, by comparing a stored definition with the server's. The binlog is searched only
/// if they differ, and each part of it only once. Owned by the stream.
/// </summary>
internal sealed partial class DefinitionCheck(Server server, CatalogReader reader, Catalog catalog)
{
    private readonly Dictionary<TableName, BinlogPosition> _lastDdl = [];
    private BinlogPosition? _scanned;

    /// <summary>Returns the server's definition if it differs, and no DDL after the position explains that.</summary>
    public async Task<DeclaredTable?> FindOtherAsync(
        DeclaredTable stored, BinlogPosition position, CancellationToken cancellation) =>
        await reader.ReadAsync(stored.Name, cancellation) is { Unknown: null } present && !AreSame(stored, present)
        && !await DdlFollowsAsync(catalog.KeyOf(stored.Name), position, cancellation) ? present : null;

    /// <summary>Compares what decides the events' values and keys. The server rewrites the rest of a definition.
    /// </summary>
    public static bool AreSame(DeclaredTable one, DeclaredTable other) => one.IsVersioned == other.IsVersioned
        && one.Key().SequenceEqual(other.Key())
        && one.Columns.Select(FormOf).SequenceEqual(other.Columns.Select(FormOf));

    private static DeclaredColumn FormOf(DeclaredColumn column)
    {
        var family = column.Family();
        var hasDigits = family is TypeFamily.Decimal or TypeFamily.Bit or TypeFamily.Time or TypeFamily.DateTime
            or TypeFamily.Timestamp;
        return new DeclaredColumn(column.Name, family == TypeFamily.Integer ? column.Type : family.ToString())
        {
            Length = hasDigits ? column.Length ?? 0 : null,
            Scale = family == TypeFamily.Decimal ? column.Scale : null,
            Unsigned = family == TypeFamily.Integer && column.Unsigned,
            NotNull = column.NotNull,
            Charset = column.Charset,
            IsRowEnd = column.IsRowEnd,
            Comment = Supplementary().Replace(string.Join('\0', column.Labels), "?"), // A list has no equality.
        };
    }

    /// <summary>The characters that SHOW CREATE TABLE prints as a question mark.</summary>
    [GeneratedRegex(@"[\uD800-\uDBFF][\uDC00-\uDFFF]")]
    private static partial Regex Supplementary();

    private async Task<bool> DdlFollowsAsync(TableName table, BinlogPosition position, CancellationToken cancellation)
    {
        if (_scanned is null || !_scanned.Covers(position))
        {
            _scanned = position;
            _lastDdl.Clear();
        }
        if (Follows())
            return true;
        var end = await server.EndAsync(cancellation);
        await foreach (var (statement, place) in reader.StatementsAfterAsync(_scanned, cancellation))
        {
            // CREATE TABLE IF NOT EXISTS changes a table only after a statement that has removed it.
            var redefines = CatalogReader.Redefines(statement) && statement is not CreateTable { IfNotExists: true };
            foreach (var name in redefines ? statement.Tables : [])
                _lastDdl[catalog.KeyOf(name)] = place;
            if (statement is DropDatabase or CreateDatabase { Replaces: true })
                _lastDdl[catalog.KeyOf(new TableName(CatalogReader.DatabaseOf(statement)!, ""))] = place;
            _scanned = place;
            if (Follows())
                return true;
        }
        _scanned = end;
        return false;

        bool Follows() => new[] { table, table with { Table = "" } }
            .Any(name => _lastDdl.TryGetValue(name, out var ddl) && ddl.IsAtOrAfter(position.File, position.Offset));
    }
}
