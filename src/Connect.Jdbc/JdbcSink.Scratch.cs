using Millrace.Connect.Config;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Target;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Selftests;

namespace Millrace.Connect.Jdbc;

/// <summary>A selftest's place: a schema in PostgreSQL, and elsewhere a prefix, which needs no further right.</summary>
public sealed partial class JdbcSink : IScratchTarget
{
    Dictionary<string, string> IScratchTarget.ScratchPropertiesOf(ConnectorConfig config)
    {
        var url = JdbcProperties.ConnectionUrl;
        return HasScratchSchema(config) ? new() { [url] = $"{config[url]}&currentSchema={config.Name}" } : [];
    }

    async Task IScratchTarget.CreateScratchAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        if (!HasScratchSchema(config))
            return;
        await using var database = await ConnectAsync(config, cancellation);
        var sql = $"CREATE SCHEMA {database.Dialect.Quote(config.Name)}";
        if (await database.TryAsync(sql, cancellation) is { } refusal)
            throw new ConnectorException($"cannot create schema {config.Name}: {refusal.Message}",
                "connect to the primary, as a user who has the privilege CREATE on the database", refusal);
    }

    async Task IScratchTarget.RemoveScratchAsync(
        ConnectorConfig config, IReadOnlyList<JournalTable> tables, CancellationToken cancellation)
    {
        await using var database = await ConnectAsync(config, cancellation);
        var store = new PipelineStore(database);
        if (await store.ExistsAsync(cancellation))
            await store.ClaimAsync(cancellation); // An interrupted session may still hold locks.
        if (HasScratchSchema(config))
        {
            await database.QueryAsync($"DROP SCHEMA {database.Dialect.Quote(config.Name)} CASCADE", cancellation);
            return;
        }
        await Stage.DropAllAsync(database, cancellation);
        foreach (var table in tables.Select(new Tables(database, _ => { }).NameOf).Append(store.Table))
            await database.QueryAsync($"DROP TABLE IF EXISTS {database.Dialect.Quote(table)}", cancellation);
    }

    private bool HasScratchSchema(ConnectorConfig config) =>
        new JdbcSettings(config, flavor).Url.Product == Product.Postgres;
}
