using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Postgres.Tables.Io;
using Npgsql;

namespace Millrace.Connect.Postgres.Publications.Io;

/// <summary>Writes a <see cref="PublicationPlan"/> as SQL.</summary>
internal sealed class PublicationSql(NpgsqlConnection connection, ConnectorConfig config)
{
    private const int FirstWithGenerated = 18;

    /// <summary>Each table takes a lock until the commit, and the server's lock table holds some thousands.</summary>
    private const int TablesPerTransaction = 1000;

    private readonly string _publication =
        $"PUBLICATION {PostgresEndpoint.Quoted(config[PostgresProperties.PublicationName])}";

    public static string NameOf(TableDescription table) => (table.Kind == 'r' ? "ONLY " : "") + table.QuotedName;

    /// <param name="plan">The changes to make.</param>
    /// <param name="isOwn">Whether the connector runs the SQL itself; it then marks a publication that it
    /// creates.</param>
    /// <param name="cancellation">Cancels the queries.</param>
    /// <returns>The transactions to run, in order.</returns>
    public async Task<List<string>> OfAsync(PublicationPlan plan, bool isOwn, CancellationToken cancellation)
    {
        if (plan.IsEmpty)
            return [];
        var tables = new List<string>();
        foreach (var (table, member) in plan.Adds)
            tables.Add(NameOf(table) + await RestrictionAsync(member, cancellation));

        // A table that comes back after a drop must not be unpublished for a moment.
        var batches = tables.Chunk(plan.Drops.Count > 0 ? int.MaxValue : TablesPerTransaction)
            .Select(batch => $"TABLE {string.Join(", ", batch)}").ToList();
        var first = new List<string>();
        if (plan.Now is null)
        {
            var what = plan.After.AllTables ? " FOR ALL TABLES" : batches.Count > 0 ? $" FOR {batches[0]}" : "";
            first.Add($"CREATE {_publication}{what} WITH ({Options(plan)})");
            if (isOwn)
                first.Add($"COMMENT ON {_publication} IS {PostgresEndpoint.Literal(PublicationReaders.Mark(config))}");
        }
        else
        {
            // In this order no table is ever published with operations that it has no replica identity for.
            first.AddRange(await DropsAsync(plan.Drops, cancellation));
            if (Options(plan) is { Length: > 0 } options)
                first.Add($"ALTER {_publication} SET ({options})");
            first.AddRange(batches.Take(1).Select(batch => $"ALTER {_publication} ADD {batch}"));
        }
        return [string.Join("; ", first), .. batches.Skip(1).Select(batch => $"ALTER {_publication} ADD {batch}")];
    }

    private string Options(PublicationPlan plan)
    {
        var options = new List<string>();
        if (plan.After.Operations != plan.Now?.Operations)
            options.Add($"publish = '{plan.After.Operations}'");
        if (plan.After.ViaRoot != (plan.Now?.ViaRoot ?? false))
            options.Add($"publish_via_partition_root = {(plan.After.ViaRoot ? "true" : "false")}");
        if (connection.PostgreSqlVersion.Major >= FirstWithGenerated && plan.After.Generated != plan.Now?.Generated)
            options.Add("publish_generated_columns = stored");
        return string.Join(", ", options);
    }

    private async Task<IEnumerable<string>> DropsAsync(
        IReadOnlyList<PublicationMember> members, CancellationToken cancellation)
    {
        if (members.Count == 0)
            return [];
        var tables = await new Catalog(connection).NamesAsync([.. members.Select(m => m.Relation)], cancellation);
        return members.Where(m => m.Relation == 0)
            .Select(m => $"TABLES IN SCHEMA {PostgresEndpoint.Quoted(m.Key.Schema)}")
            .Concat(tables.Count == 0 ? [] : [$"TABLE {string.Join(", ", tables.Select(NameOf))}"])
            .Select(part => $"ALTER {_publication} DROP {part}");
    }

    /// <summary>A member's column list and row filter.</summary>
    private async Task<string> RestrictionAsync(PublicationMember member, CancellationToken cancellation)
    {
        var filter = member.Filter.Length > 0 ? $" WHERE ({member.Filter})" : "";
        if (member.Columns.Length == 0)
            return filter;
        await using var command = new NpgsqlCommand("SELECT string_agg(quote_ident(attname), ', ') FROM pg_attribute "
            + $"WHERE attrelid = {member.Relation} AND NOT attisdropped "
            + "AND attnum = ANY (string_to_array($1, ' ')::int2[])", connection);
        command.Parameters.Add(new NpgsqlParameter { Value = member.Columns });
        return $" ({await command.ExecuteScalarAsync(cancellation)}){filter}";
    }
}
