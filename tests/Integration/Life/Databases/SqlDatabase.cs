using System.Data.Common;
using System.Globalization;
using Npgsql;

namespace Millrace.Integration.Life.Databases;

/// <summary>The statements that PostgreSQL, MySQL and MariaDB have in common.</summary>
internal abstract class SqlDatabase(string product, Side side) : Database(product, side)
{
    public override Task CreateAsync(Table table)
    {
        var key = table.KeyOf(0).Keys;
        List<string> parts =
        [
            .. key.Except(["n"]).Select(column => $"{column} varchar(40) NOT NULL"),
            "n int NOT NULL", "amount bigint NOT NULL DEFAULT 0",
            .. table.Texts.Concat(table.Added).Select(column => $"{column.Name} {column.Type}"),
        ];
        if (table.Oddity != Oddity.Keyless)
            parts.Add(KeyOf(table));
        if (table.Has("email"))
            parts.Add($"CONSTRAINT email{table.Number} UNIQUE (email)");
        if (table.Parent is { } parent)
            parts.Add($"parent int, CONSTRAINT parent{table.Number} FOREIGN KEY (parent) " +
                $"REFERENCES {parent.Name} (n) ON DELETE {table.OnDelete} ON UPDATE CASCADE");
        var index = table.HasAmountIndex ? CreateIndex(table) : "";
        var create = $"CREATE TABLE {table.Name} ({string.Join(", ", parts)})";
        return QueryAsync(table.Oddity switch
        {
            Oddity.Inherits => $"CREATE TABLE IF NOT EXISTS base (n int NOT NULL); {create} INHERITS (base); {index}",
            Oddity.MyIsam => $"{create} ENGINE=MyISAM; {index}",
            _ => $"{create}; {index}",
        });
    }

    public static string KeyOf(Table table) =>
        $"CONSTRAINT key{table.Number} {(table.Oddity == Oddity.UniqueIndex ? "UNIQUE" : "PRIMARY KEY")} "
        + $"({string.Join(", ", table.KeyOf(0).Keys)}){(table.Oddity == Oddity.Deferrable ? " DEFERRABLE" : "")}";

    public static string CreateIndex(Table table) => $"CREATE INDEX amount{table.Number} ON {table.Name} (amount)";

    public override Task DropAsync(Table table) => QueryAsync($"DROP TABLE {table.Name}");

    public override Task CommitAsync(params IEnumerable<Change> changes) =>
        QueryAsync($"BEGIN; {string.Join("; ", changes.Select(StatementOf))}; COMMIT");

    public override Task<List<string>> TablesAsync() =>
        LinesAsync($"SELECT table_name FROM information_schema.tables WHERE table_schema = '{Namespace}'");

    public override Task<List<Dictionary<string, string?>>> RowsAsync(Table table, string? column = null) =>
        QueryAsync($"SELECT {column ?? "*"} FROM {table.Name}");

    public override async Task<Balance> BalanceAsync(Table table)
    {
        var rows = await QueryAsync(
            $"SELECT (SELECT amount FROM ledger WHERE n = {table.Number}) AS recorded, {SumOf(table)} AS total");
        return new Balance(NumberOf(rows[0]["recorded"]), NumberOf(rows[0]["total"]));
    }

    public override async Task<long?> LedgerAsync(int row) =>
        await LinesAsync($"SELECT amount FROM ledger WHERE n = {row}") is [var amount] ? NumberOf(amount) : null;

    /// <summary>Only the ledger gets a column and a view, which would rightly stop some migrations.</summary>
    public override IEnumerable<UserObject> UserObjectsOn(Table table)
    {
        const string Own = UserObject.Prefix;
        var index = UserObject.NameFor(table);
        yield return new("index", table, () => QueryAsync($"CREATE INDEX {index} ON {table.Name} (amount, n)"),
            async () => (await CatalogAsync(table)).Exists(line => line.Contains(index, StringComparison.Ordinal)));
        if (table.Number != Table.Ledger.Number)
            yield break;
        var tickRow = $"WHERE n = {Table.TickRow}";
        yield return new("column", table, () => QueryAsync($"ALTER TABLE ledger ADD {Own} int"),
            async () => await LinesAsync($"SELECT {Own} FROM ledger {tickRow}") is [_]);
        yield return new("column's value", table, () => QueryAsync($"UPDATE ledger SET {Own} = 7 {tickRow}"),
            async () => await LinesAsync($"SELECT {Own} FROM ledger {tickRow}") is ["7"]);
        yield return new("view", table, () => QueryAsync($"CREATE VIEW {Own} AS SELECT n, amount FROM ledger"),
            async () => await LinesAsync($"SELECT n FROM {Own} JOIN ledger USING (n, amount) {tickRow}") is [_]);
    }

    /// <summary>Runs statements, and returns the rows of all of them.</summary>
    public async Task<List<Dictionary<string, string?>>> QueryAsync(string sql)
    {
        await using var connection = NewConnection();
        await connection.OpenAsync();
        await using var command = connection.CreateCommand();
        command.CommandText = sql;
        if (command is NpgsqlCommand postgres)
            postgres.AllResultTypesAreUnknown = true; // The driver does not know the types that migrations create.
        await using var reader = await command.ExecuteReaderAsync();
        var rows = new List<Dictionary<string, string?>>();
        do
        {
            while (await reader.ReadAsync())
                rows.Add(Enumerable.Range(0, reader.FieldCount).ToDictionary(reader.GetName, TextOf));
        }
        while (await reader.NextResultAsync());
        return rows;

        string? TextOf(int field) => reader.GetValue(field) switch
        {
            DBNull => null,
            DateTime time => time.ToString("yyyy-MM-dd HH:mm:ss.FFFFFF", CultureInfo.InvariantCulture),
            byte[] bytes => $@"\x{Convert.ToHexStringLower(bytes)}",
            var value => Convert.ToString(value, CultureInfo.InvariantCulture),
        };
    }

    public async Task<List<string>> LinesAsync(string sql) =>
        (await QueryAsync(sql)).ConvertAll(row => string.Join(' ', row.Values));

    protected abstract DbConnection NewConnection();

    private static long NumberOf(string? text) => long.Parse(text ?? "0", CultureInfo.InvariantCulture);

    private static string SumOf(Table table) => $"(SELECT coalesce(sum(amount), 0) FROM {table.Name})";

    private static string StatementOf(Change change) => change switch
    {
        Insert insert => $"INSERT INTO {change.Table.Name} ({string.Join(", ", insert.Values.Keys)}) " +
            $"VALUES ({string.Join(", ", insert.Values.Values.Select(Literal))})",
        Update update => $"UPDATE {change.Table.Name} SET " +
            $"{string.Join(", ", update.Values.Select(it => $"{it.Key} = {Literal(it.Value)}"))} " +
            $"WHERE n = {change.Row}",
        Statement statement => statement.Sql,
        Total { Summed.Oddity: Oddity.MyIsam } =>
            $"UPDATE ledger SET amount = {Table.UnknownSum} WHERE n = {change.Row}",
        Total total => $"UPDATE ledger SET amount = {SumOf(total.Summed)} WHERE n = {change.Row}",
        _ => $"DELETE FROM {change.Table.Name} WHERE n = {change.Row}",
    };

    private static string Literal(object? value) =>
        value is string text ? $"'{text.Replace("'", "''", StringComparison.Ordinal)}'" : $"{value ?? "NULL"}";
}
