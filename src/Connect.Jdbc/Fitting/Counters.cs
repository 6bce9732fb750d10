using System.Globalization;
using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.MySql;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Connect.Migrations;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>Moves a target's sequences and AUTO_INCREMENT counters to those of the source. None moves backwards.
/// </summary>
internal sealed class Counters(Database database, ISourceSnapshot view)
{
    private const string Sequences = """
        SELECT seqrelid::regclass, nspname || '.' || relname, attname, sign(seqincrement::numeric),
          format('AS %s INCREMENT %s MINVALUE %s MAXVALUE %s START %s %s CYCLE', seqtypid::regtype, seqincrement,
            seqmin, seqmax, seqstart, CASE WHEN NOT seqcycle THEN 'NO' END),
          (SELECT p.nspname FROM pg_class s JOIN pg_namespace p ON p.oid = s.relnamespace WHERE s.oid = seqrelid)
        FROM pg_sequence
          LEFT JOIN pg_depend ON classid = 'pg_class'::regclass AND objid = seqrelid AND refclassid = classid
            AND deptype IN ('a', 'i')
          LEFT JOIN pg_attribute ON attrelid = refobjid AND attnum = refobjsubid
          LEFT JOIN pg_class c ON c.oid = refobjid LEFT JOIN pg_namespace n ON n.oid = relnamespace
        """;

    private static readonly PostgresDialect Postgres = new(new Dictionary<string, string>());
    private static readonly MySqlDialect MySql = new(isMariaDb: false);

    private readonly TargetDefinitions _catalog = new(database);

    private delegate Task<List<string?[]>> Query(string sql);

    private bool IsPostgres => database.Settings.Url.Product == Product.Postgres;

    /// <summary>Returns their number; null if the target has no definitions of the source.</summary>
    public async Task<int?> AdvanceAsync(IReadOnlyList<DescribedTable> described, CancellationToken cancellation)
    {
        var wanted = await WantedTables.OfAsync(
            database, described, new Tables(database, _ => { }).NameOf, cancellation);
        if (wanted.All.FindAll(table => table.Definition is not null) is not [var first, ..] tables)
            return null;
        if (IsPostgres && !first.IsTranslated)
            return await AdvanceSequencesAsync(tables, cancellation);
        var found = await _catalog.ReadAsync(tables.Select(table => table.Name), cancellation);
        var count = 0;
        foreach (var table in tables)
        {
            var creation = table.Described.Creation!;
            foreach (var column in creation.Table.Columns.Where(it => it.IsCounted))
            {
                if (await NextValueAsync(creation, table.SourceNameOf(column), cancellation) is not { } next)
                    continue;
                if (found.GetValueOrDefault(table.Name)?.Find(column.Name)?.IsCounted == true
                    && await TryRaiseAsync(table.Name, column.Name, next, cancellation))
                    count++;
            }
        }
        return count;
    }

    private static decimal Number(string? digits) => decimal.Parse(digits ?? "1", CultureInfo.InvariantCulture);

    /// <summary>The sequence that the column's default calls, or else the one that the column owns.</summary>
    private static async Task<string?> SequenceOfAsync(Query query, TableName table, string column)
    {
        var (owner, name) = (Postgres.Literal(Postgres.Quote(table)), Postgres.Literal(column));
        return (await query($"""
            SELECT coalesce((SELECT min(seqrelid::regclass::text) FROM pg_attribute
                JOIN pg_attrdef a ON adrelid = attrelid AND adnum = attnum
                JOIN pg_depend ON classid = 'pg_attrdef'::regclass AND objid = a.oid
                JOIN pg_sequence ON refclassid = 'pg_class'::regclass AND seqrelid = refobjid
              WHERE attrelid = {owner}::regclass AND attname = {name}), pg_get_serial_sequence({owner}, {name}))
            """))[0][0];
    }

    private async Task<decimal?> NextValueAsync(Migration creation, string column, CancellationToken cancellation)
    {
        var table = new TableName(creation.Table.Schema, creation.Table.Name);
        Query query = sql => view.QueryAsync("", sql, cancellation);
        if (creation.Product != Postgres.Product)
            return Number(MySqlDefinitions.CounterOf((await query($"SHOW CREATE TABLE {MySql.Quote(table)}"))[0][1]!));
        return await SequenceOfAsync(query, table, column) is not { } sequence ? null
            : Number((await query($"SELECT last_value::numeric + is_called::int FROM {sequence}"))[0][0]);
    }

    private async Task<bool> TryRaiseAsync(TableName table, string column, decimal next, CancellationToken cancellation)
    {
        Query query = sql => database.QueryAsync(sql, cancellation);
        if (!IsPostgres)
        {
            if (next > Number(MySqlDefinitions.CounterOf(await _catalog.ShowAsync(table, cancellation))))
                await query($"ALTER TABLE {MySql.Quote(table)} AUTO_INCREMENT={next}");
            return true;
        }
        if (await SequenceOfAsync(query, table, column) is not { } sequence)
            return false;
        await query($"SELECT setval({Postgres.Literal(sequence)}, {next}, false) FROM {sequence} "
            + $"WHERE last_value::numeric + is_called::int < {next}");
        return true;
    }

    /// <summary>
    /// A sequence of the source is found by the column that owns it, or else by its name. Those of tables that are not
    /// copied stay as they are.
    /// </summary>
    private async Task<int> AdvanceSequencesAsync(List<WantedTable> tables, CancellationToken cancellation)
    {
        var theirs = (await view.QueryAsync(PostgresDefinitions.Session, Sequences, cancellation))
            .ConvertAll(Sequence.Of);
        var sources = tables.ToDictionary(table => $"{table.Name}", table => table.FullName);
        var count = 0;

        // Applications also call sequences that no table names.
        foreach (var free in theirs.Where(
            it => it.Table is null && tables.Exists(table => table.Name.Schema == it.Schema)))
            await database.QueryAsync($"CREATE SEQUENCE IF NOT EXISTS {free.Name} {free.Options}", cancellation);
        foreach (var own in (await _catalog.QueryAsync(Sequences, cancellation)).Select(Sequence.Of))
        {
            var table = sources.GetValueOrDefault(own.Table ?? "");
            var original = theirs.Find(it => table is not null && it.Table == table && it.Column == own.Column)
                ?? theirs.Find(it => it.Name == own.Name);
            if (original is null || (own.Table is not null && table is null))
                continue;
            if (own.Options != original.Options)
                await database.QueryAsync($"ALTER SEQUENCE {own.Name} {original.Options}", cancellation);
            var state = await view.QueryAsync("", $"SELECT last_value, is_called FROM {original.Name}", cancellation);
            var (last, isCalled) = (Postgres.Literal(state[0][0]!), Postgres.Literal(state[0][1]!));
            await database.QueryAsync(
                $"SELECT setval({Postgres.Literal(own.Name)}, {last}, {isCalled}) FROM {own.Name} "
                + $"WHERE (({last}::numeric - last_value) * {own.Direction}, {isCalled}::boolean) > (0, is_called)",
                cancellation);
            count++;
        }
        return count;
    }

    /// <param name="Table">The full name of the table that owns it.</param>
    private sealed record Sequence(
        string Name, string? Table, string? Column, string? Direction, string? Options, string? Schema)
    {
        public static Sequence Of(string?[] row) => new(row[0]!, row[1], row[2], row[3], row[4], row[5]);
    }
}
