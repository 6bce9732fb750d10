using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Integration.Life.Databases;
using Millrace.Integration.Sinks.Stores;

namespace Millrace.Integration.Life.Stores;

/// <summary>A database of ClickHouse's engine, read with FINAL.</summary>
internal sealed class ClickHouseStore() : ProcessStore<ClickHouseTarget>("clickhouse", new ClickHouseTarget())
{
    /// <summary>Begins the name of the column that is false where an array stands for NULL.</summary>
    private const string Presence = "_has_";

    public override string Url => Server.UrlOf().Replace($":{Port}/", $":{Proxy.Number}/", StringComparison.Ordinal);

    public override async Task EmptyAsync()
    {
        await Server.QueryAsync("DROP DATABASE copy SYNC", "system");
        await Server.QueryAsync("CREATE DATABASE copy", "system");
    }

    public override Task DropAsync(Table table) => Server.QueryAsync($"DROP TABLE `{table.Name}` SYNC");

    public override async Task CommitAsync(params IEnumerable<Change> changes)
    {
        foreach (var change in changes)
        {
            var (table, where) = ($"`{change.Table.Name}`", $"WHERE n = {change.Row} SETTINGS mutations_sync = 1");
            await Server.QueryAsync(change switch
            {
                Insert insert => $"INSERT INTO {table} FORMAT JSONEachRow {JsonSerializer.Serialize(insert.Values)}",
                Update update => $"ALTER TABLE {table} UPDATE "
                    + $"{string.Join(", ", update.Values.Select(it => $"{it.Key} = '{it.Value}'"))} {where}",
                _ => $"ALTER TABLE {table} DELETE {where}",
            });
        }
    }

    public override async Task<List<string>> TablesAsync() =>
        (await QueryAsync("SHOW TABLES")).ConvertAll(row => $"{row["name"]}");

    public override async Task<List<Dictionary<string, string?>>> RowsAsync(Table table, string? column = null)
    {
        var texts =
            from it in await QueryAsync($"DESCRIBE `{table.Name}`")
            where it["name"] is not ("_version" or "_is_deleted")
            let name = $"`{it["name"]}`"
            select it["type"] is "String" or "Nullable(String)"
                ? $@"if(isValidUTF8({name}), {name}, '\\x' || lower(hex({name}))) AS {name}"
                : name;
        var rows = await QueryAsync($"SELECT {string.Join(", ", texts)} FROM `{table.Name}` FINAL");
        return rows.ConvertAll(row => row.Where(it => !it.Key.StartsWith(Presence, StringComparison.Ordinal))
            .ToDictionary(it => it.Key, it => row.GetValueOrDefault(Presence + it.Key) == "false" ? null : it.Value));
    }

    /// <summary>Without FINAL, it also has the replaced and deleted rows that no merge has removed yet.</summary>
    public override async Task<string> DumpAsync() => string.Concat(await Task.WhenAll(
        (await TablesAsync()).Select(table => Server.QueryAsync($"SELECT * FROM `{table}`"))));

    public override IEnumerable<UserObject> UserObjectsOn(Table table)
    {
        yield return Clause("skipping index", "ADD", $"INDEX {UserObject.Prefix} _version TYPE minmax GRANULARITY 1");
        yield return Clause("setting", "MODIFY SETTING", "merge_with_ttl_timeout = 4321");

        UserObject Clause(string kind, string verb, string clause) => new(kind, table,
            () => Server.QueryAsync($"ALTER TABLE `{table.Name}` {verb} {clause}"),
            async () => (await Server.QueryAsync($"SHOW CREATE TABLE `{table.Name}`"))
                .Contains(clause, StringComparison.Ordinal));
    }

    private async Task<List<Dictionary<string, string?>>> QueryAsync(string sql) =>
    [
        .. (await Server.QueryAsync($"{sql} FORMAT JSONEachRow")).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => TargetStores.RowOf(JsonNode.Parse(line))),
    ];
}
