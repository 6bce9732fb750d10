using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Postgres.Tables.Io;
using Millrace.Connect.Postgres.Types;
using Millrace.Connect.Sources;
using Npgsql;

namespace Millrace.Connect.Postgres.Checks.Io;

/// <summary>Checks that the tables' records get the keys, topics and columns that the properties ask for.</summary>
internal sealed class RecordChecks(NpgsqlConnection sql, ConnectorConfig config, TableFilter filter)
{
    /// <summary>The names of all findings that <see cref="RunAsync"/> can return.</summary>
    public static readonly string[] Names =
    [
        .. KeyChecks.Names, .. ColumnRuleChecks.Names, .. TableRuleChecks.Names, TopicOwners.Collision,
        TopicOwners.InvalidName, "topic_regex_unused",
    ];

    private const string ColumnListsSql = """
        SELECT m.prrelid, ARRAY(
            SELECT attname::text FROM pg_attribute WHERE attrelid = m.prrelid AND attnum = ANY (m.prattrs))
        FROM pg_publication_rel m JOIN pg_publication p ON p.oid = m.prpubid
        WHERE p.pubname = $1 AND m.prattrs IS NOT NULL
        """;

    /// <summary>Returns errors and hints for all captured tables.</summary>
    public async Task<List<Finding>> RunAsync(
        IReadOnlyList<TableDescription> all, IReadOnlyList<TableDescription> captured, CancellationToken cancellation)
    {
        var catalog = new Catalog(sql);
        await catalog.LoadTypesAsync(
            captured.SelectMany(t => t.Columns).Select(c => c.Catalog.TypeOid), cancellation);
        var types = new TypeMapping(config.ValueModes(), catalog.Types);
        var columns = captured.SelectMany(table => table.Columns.Select(
            column => new CheckedColumn(table, column.Name, table.NamesOf(column))
            {
                IsKey = () => filter.Keys.Of(table).Contains(column.Name),
                IsNotText = () => column.Generated is null && !ColumnRules.IsText(
                    types.Resolve(column.Catalog.TypeOid, column.Catalog.TypMod, column.Catalog.Dimensions)),
            }));
        List<Finding> found =
        [
            .. await KeysAndTopicsAsync(captured, [], cancellation),
            .. new ColumnRuleChecks(filter.Columns, columns) { KeyCaveat = ", which may need REPLICA IDENTITY FULL" }
                .Run(),
            .. TableRuleChecks.Of(config, filter, all, captured, types),
        ];
        if (config[CaptureProperties.TopicRegex].Length > 0 && !new TopicNaming(config).IsRegex)
            found.Add(new Finding("topic_regex_unused", $"topic.regex has no effect with this {TopicNaming.Property}",
                $"set {TopicNaming.Property}={CaptureProperties.NamingStrategies[2]}, or remove it")
            { Severity = Severity.Hint });
        return found;
    }

    /// <summary>Returns the errors that prevent capturing the tables together with the other captured tables.</summary>
    public async Task<List<Finding>> ErrorsAsync(IReadOnlyList<TableDescription> tables, CancellationToken cancellation)
    {
        var others = filter.Captured(await new Catalog(sql).NamesAsync(null, cancellation))
            .ExceptBy(tables.Select(t => t.Oid), t => t.Oid).ToList();
        return (await KeysAndTopicsAsync(tables, others, cancellation)).FindAll(f => f.Severity == Severity.Error);
    }

    private async Task<List<Finding>> KeysAndTopicsAsync(
        IReadOnlyList<TableDescription> tables, List<TableDescription> others, CancellationToken cancellation)
    {
        var lists = await ColumnListsAsync(cancellation);
        var topics = new TopicOwners(config);
        foreach (var other in others)
            topics.Claim(other);
        return
        [
            .. tables.SelectMany(
                t => KeyChecks.Of(t, filter.Keys, lists.GetValueOrDefault(t.Oid), filter.NeedsOldRows),
                (table, finding) => finding with { Table = table.FullName }),
            .. tables.Select(topics.Claim).OfType<Finding>(),
        ];
    }

    private async Task<Dictionary<uint, string[]>> ColumnListsAsync(CancellationToken cancellation)
    {
        var lists = new Dictionary<uint, string[]>();
        if (sql.PostgreSqlVersion.Major < 15)
            return lists;
        await using var command = new NpgsqlCommand(ColumnListsSql, sql);
        command.Parameters.Add(new NpgsqlParameter { Value = config[PostgresProperties.PublicationName] });
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        while (await reader.ReadAsync(cancellation))
            lists[reader.GetFieldValue<uint>(0)] = reader.GetFieldValue<string[]>(1);
        return lists;
    }
}
