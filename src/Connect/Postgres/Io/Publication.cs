using Millrace.Connect.Checks;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Npgsql;

namespace Millrace.Connect.Postgres.Io;

/// <summary>
/// The publication: made for the captured tables only, unless the configuration says otherwise. A table whose UPDATE
/// and DELETE the server would refuse once published never gets into one that we make.
/// </summary>
internal sealed class Publication(NpgsqlConnection connection, ConnectorConfig config)
{
    private const string SettingsSql = """
        SELECT oid, concat_ws(', ', CASE WHEN pubinsert THEN 'insert' END, CASE WHEN pubupdate THEN 'update' END,
                              CASE WHEN pubdelete THEN 'delete' END, CASE WHEN pubtruncate THEN 'truncate' END),
               puballtables, pubviaroot, coalesce(to_jsonb(p) ->> 'pubgencols', 's') = 's', p::text, xmin
        FROM pg_publication p WHERE pubname = $1
        """;

    private const string MembersSql = """
        SELECT m.oid, m.prrelid, n.nspname || '.' || c.relname, coalesce(pg_get_expr(m.prqual, m.prrelid), ''),
               coalesce(m.prattrs::text, '')
        FROM pg_publication_rel m JOIN pg_publication p ON p.oid = m.prpubid JOIN pg_class c ON c.oid = m.prrelid
             JOIN pg_namespace n ON n.oid = c.relnamespace
        WHERE p.pubname = $1
        UNION ALL
        SELECT m.oid, 0, n.nspname || '.*', '', ''
        FROM pg_publication_namespace m JOIN pg_publication p ON p.oid = m.pnpubid
             JOIN pg_namespace n ON n.oid = m.pnnspid
        WHERE p.pubname = $1
        """;

    /// <summary>Before version 15 there are neither filters nor schemas.</summary>
    private const string OldMembersSql = """
        SELECT m.oid, m.prrelid, n.nspname || '.' || c.relname, '', ''
        FROM pg_publication_rel m JOIN pg_publication p ON p.oid = m.prpubid JOIN pg_class c ON c.oid = m.prrelid
             JOIN pg_namespace n ON n.oid = c.relnamespace
        WHERE p.pubname = $1
        """;

    /// <summary>What the publication was given, and the tables whose changes come by it: a partitioned table brings
    /// its partitions, unless they come under its name.</summary>
    private const string PartsSql = """
        SELECT m.prrelid, format('TABLE ONLY %I.%I', n.nspname, c.relname),
               CASE WHEN $2 OR c.relkind = 'r' THEN ARRAY[c.oid] ELSE ARRAY(
                   SELECT l.oid FROM pg_partition_tree(c.oid) t JOIN pg_class l ON l.oid = t.relid
                   WHERE l.relkind = 'r') END
        FROM pg_publication_rel m JOIN pg_publication p ON p.oid = m.prpubid JOIN pg_class c ON c.oid = m.prrelid
             JOIN pg_namespace n ON n.oid = c.relnamespace
        WHERE p.pubname = $1
        """;

    private const string SchemaPartsSql = """
        UNION ALL
        SELECT 0, format('TABLES IN SCHEMA %I', n.nspname), ARRAY(
                   SELECT c.oid FROM pg_class c
                   WHERE c.relnamespace = n.oid AND c.relpersistence = 'p'
                         AND CASE WHEN $2 THEN c.relkind IN ('r', 'p') AND NOT c.relispartition
                                  ELSE c.relkind = 'r' END)
        FROM pg_publication_namespace m JOIN pg_publication p ON p.oid = m.pnpubid
             JOIN pg_namespace n ON n.oid = m.pnnspid
        WHERE p.pubname = $1
        """;

    /// <summary>Tables with a row filter that reads columns outside of the replica identity, or a column list that
    /// lacks some of it.</summary>
    private const string RestrictedSql = """
        SELECT n.nspname || '.' || c.relname
        FROM pg_publication_rel m JOIN pg_publication p ON p.oid = m.prpubid JOIN pg_class c ON c.oid = m.prrelid
             JOIN pg_namespace n ON n.oid = c.relnamespace
             CROSS JOIN LATERAL (SELECT ARRAY(
                 SELECT a.attnum::int FROM pg_attribute a
                 WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
                       AND (c.relreplident = 'f' OR EXISTS (
                           SELECT FROM pg_index i WHERE i.indrelid = c.oid AND a.attnum = ANY (i.indkey)
                               AND CASE c.relreplident WHEN 'd' THEN i.indisprimary WHEN 'i' THEN i.indisreplident END)
                 )) AS columns) identity
        WHERE p.pubname = $1 AND (m.prattrs IS NOT NULL AND c.relreplident = 'f'
            OR NOT identity.columns <@ m.prattrs::int2[]::int[] OR NOT identity.columns @> ARRAY(
            SELECT v[1]::int FROM regexp_matches(m.prqual::text, ':varattno (\d+)', 'g') v))
        """;

    /// <summary>Without it the server refuses UPDATE and DELETE on tables with such columns and REPLICA IDENTITY FULL.
    /// </summary>
    private const string WithGenerated = "publish_generated_columns = stored";

    private readonly string _name = config.String("publication.name");
    private readonly string _mode = config.String("publication.autocreate.mode");

    /// <summary>The operations that the properties want, in SQL's words.</summary>
    public IReadOnlyList<string> Operations
    {
        get
        {
            var skipped = config.List("skipped.operations");
            return [.. new[] { "insert", "update", "delete", "truncate" }.Where(
                name => !skipped.Contains(name == "insert" ? "c" : name[..1]))];
        }
    }

    private string Alter => $"ALTER PUBLICATION {PostgresEndpoint.Quoted(_name)}";

    /// <summary>And column lists, and whole schemas.</summary>
    private bool HasFilters => connection.PostgreSqlVersion.Major >= 15;

    private bool HasGeneratedOption => connection.PostgreSqlVersion.Major >= 18;

    /// <summary>Whether the old rows of the wanted operations must be identified.</summary>
    public bool NeedsIdentity => HasOldRows(Operations);

    /// <summary>What the publication lets through now; null if there is none.</summary>
    public async Task<PublicationState?> StateAsync(CancellationToken cancellation)
    {
        if (await SettingsAsync(cancellation) is not { } settings)
            return null;
        var members = new List<PublicationMember>();
        await using (var command = Command(HasFilters ? MembersSql : OldMembersSql))
        {
            await using var reader = await command.ExecuteReaderAsync(cancellation);
            while (await reader.ReadAsync(cancellation))
                members.Add(new PublicationMember(reader.GetFieldValue<uint>(0), reader.GetFieldValue<uint>(1),
                    reader.GetString(2), reader.GetString(3), reader.GetString(4)));
        }
        return new PublicationState(settings.Oid, string.Join(", ", settings.Operations), members)
        {
            Wanted = string.Join(", ", Operations),
            Row = settings.Row,
            Xmin = settings.Xmin,
        };
    }

    /// <summary>What <see cref="EnsureAsync"/> would fail at.</summary>
    public async Task<List<Finding>> ObstaclesAsync(
        IReadOnlyList<TableDescription> tables, CancellationToken cancellation)
    {
        if (await ChangeAsync(tables, null, cancellation) is not { } change)
            return await MissingAsync(tables, cancellation) is { } missing ? [missing] : [];
        if (_mode == "disabled")
            return
            [
                new Finding("publication", $"publication {_name} {change.Problem ?? "is absent"}, and "
                    + "publication.autocreate.mode is disabled", $"{change.Sql};"),
            ];
        return await LackedAsync(change.Added, cancellation) is not { } lacked ? [] :
        [
            new Finding("publication_privilege", $"user {config.String("database.user")} may not make publication "
                + $"{_name} what it has to be: its owner must also own the tables",
                $"{lacked} or run it yourself, as their owner, and set publication.autocreate.mode=disabled: "
                + $"{change.Sql};"),
        ];
    }

    /// <summary>What is wanted and not published, in a publication that is not ours to change; null if nothing is.
    /// </summary>
    public async Task<Finding?> LeftOutAsync(CancellationToken cancellation)
    {
        if (await SettingsAsync(cancellation) is not { } settings || IsOurs(settings)
            || Operations.Except(settings.Operations).ToList() is not { Count: > 0 } lacking)
            return null;
        return new Finding("publication_lacks_operations",
            $"publication {_name} leaves out {string.Join(", ", lacking)}: such changes will be missing in the topics",
            $"{Alter} SET (publish = '{string.Join(", ", settings.Operations.Union(Operations))}'); or say so with "
            + "skipped.operations")
        {
            Severity = Severity.Hint,
        };
    }

    /// <summary>Where the server would refuse UPDATE and DELETE once <see cref="EnsureAsync"/> has run, but for
    /// captured tables without an identity.</summary>
    /// <param name="others">The tables that are not captured.</param>
    /// <param name="cancellation">Ends it in the middle.</param>
    public async Task<List<Finding>> RefusalsAsync(
        IReadOnlyList<TableDescription> others, CancellationToken cancellation)
    {
        if (!NeedsIdentity || _mode == "disabled")
            return [];
        if (_mode == "all_tables")
            return [.. TableChecks.OfIdentity(others)];
        if (await SettingsAsync(cancellation) is not { } settings || !IsOurs(settings)
            || !HasOldRows(Operations.Except(settings.Operations)))
            return [];
        var stays = _mode != "filtered" || settings.AllTables ? await PublishedAsync(cancellation) : [];
        var found = TableChecks.OfIdentity(others.Where(t => stays.Contains(t.FullName))).ToList();
        if (!HasFilters)
            return found;
        await using var command = Command(RestrictedSql);
        var restricted = await NamesAsync(command, cancellation);
        restricted.ExceptWith(others.Select(t => t.FullName).Except(stays));
        if (restricted.Count > 0)
            found.Add(new Finding("replica_identity",
                "once updates and deletes are published PostgreSQL would refuse every UPDATE and DELETE on "
                + $"{TableChecks.Names(restricted)}: in publication {_name} the row filter reads other columns than "
                + "those of the replica identity, or the column list lacks some of them",
                "correct the filter or the list, or capture inserts only with skipped.operations=u,d,t"));
        return found;
    }

    /// <summary>The tables whose updates and deletes the owner of a hand-made publication has published: capturing
    /// them changes nothing for the application.</summary>
    public async Task<HashSet<string>> PublishedByHandAsync(CancellationToken cancellation) =>
        _mode == "disabled" && await SettingsAsync(cancellation) is { } settings
            && !HasOldRows(Operations.Except(settings.Operations)) ? await PublishedAsync(cancellation) : [];

    /// <summary>Creates or adapts the publication so that it covers <paramref name="tables"/>, or says why not.
    /// </summary>
    /// <param name="tables">What is captured.</param>
    /// <param name="before">The publication as it was while the connector last ran: what was taken out since comes
    /// back as it was.</param>
    /// <param name="cancellation">Ends it in the middle.</param>
    /// <returns>The SQL that has adapted it, if it had to be.</returns>
    public async Task<string?> EnsureAsync(
        IReadOnlyList<TableDescription> tables, PublicationState? before, CancellationToken cancellation)
    {
        var change = _mode == "disabled" ? null : await ChangeAsync(tables, before, cancellation);
        if (change is not null)
            await RunAsync(change.Sql, cancellation);
        if (await MissingAsync(tables, cancellation) is { } missing)
            throw new ConnectorException([missing]);
        return change?.Problem is null ? null : change.Sql;
    }

    /// <summary>Adds tables to a publication that the connector's user may change.</summary>
    public async Task AddAsync(IReadOnlyList<TableDescription> tables, CancellationToken cancellation)
    {
        var published = await PublishedAsync(cancellation);
        var missing = tables.Where(t => !published.Contains(t.FullName)).ToList();
        if (missing.Count == 0)
            return;
        var settings = await SettingsAsync(cancellation);
        if (settings is not null && !IsOurs(settings) && HasOldRows(settings.Operations)
            && TableChecks.OfIdentity(missing).ToList() is { Count: > 0 } refused)
            throw new ConnectorException(refused);
        var options = _mode == "disabled" || settings is null ? [] : Options(settings, missing);
        await RunAsync(string.Join("; ", options.Select(option => option.Sql)
            .Append($"{Alter} ADD TABLE {Names(missing)}")), cancellation);
    }

    /// <summary>Whether it is of the kind that the connector makes: another may have readers who need it as it is.
    /// </summary>
    private bool IsOurs(PublicationSettings settings) => _mode == (settings.AllTables ? "all_tables" : "filtered");

    /// <summary>PostgreSQL allows no column list together with REPLICA IDENTITY FULL.</summary>
    private void Allow(TableDescription? table, PublicationMember? member)
    {
        if (NeedsIdentity && table?.ReplicaIdentity == 'f' && member?.Columns.Length > 0)
            throw new ConnectorException($"{table.FullName} has REPLICA IDENTITY FULL and a column list in publication "
                + $"{_name}: PostgreSQL would refuse every UPDATE and DELETE on it",
                $"ALTER TABLE {table.QuotedName} REPLICA IDENTITY DEFAULT; or put the table into the publication "
                + "without the list");
    }

    /// <summary>What makes the publication what it has to be; null if it is.</summary>
    private async Task<PublicationChange?> ChangeAsync(
        IReadOnlyList<TableDescription> tables, PublicationState? before, CancellationToken cancellation)
    {
        if (await SettingsAsync(cancellation) is not { } settings)
        {
            var what = _mode switch
            {
                "all_tables" => " FOR ALL TABLES",
                "no_tables" => "",
                _ => $" FOR TABLE {await AsBeforeAsync(tables, before, cancellation)}",
            };
            return new PublicationChange(null, $"CREATE PUBLICATION {PostgresEndpoint.Quoted(_name)}{what} "
                + $"WITH (publish = '{string.Join(", ", Operations)}'"
                + (config.Bool("publish.via.partition.root") ? ", publish_via_partition_root = true" : "")
                + (HasGeneratedOption ? $", {WithGenerated})" : ")"),
                _mode is "all_tables" or "no_tables" ? [] : tables);
        }
        var options = Options(settings, tables);
        var (drops, adds, added) = _mode == "filtered" && !settings.AllTables
            ? await PartsAsync(tables, before, cancellation) : ([], [], []);
        // In this order, and all at once: no table is ever published with operations that it has no identity for.
        var sql = drops.Select(part => $"{Alter} DROP {part}").Concat(options.Select(option => option.Sql))
            .Concat(adds.Select(part => $"{Alter} ADD {part}")).ToList();
        return sql.Count == 0 ? null : new PublicationChange(
            string.Join(" and ", options.Select(option => option.Problem)), string.Join("; ", sql), added);
    }

    /// <summary>How the publication has to publish the tables otherwise than it does. More than is wanted may stay: the
    /// publication may have other readers.</summary>
    private List<(string Problem, string Sql)> Options(
        PublicationSettings settings, IReadOnlyList<TableDescription> tables)
    {
        var options = new List<(string, string)>();
        var lacking = Operations.Except(settings.Operations).ToList();
        var isRefused = HasOldRows(settings.Operations.Except(Operations))
            && tables.Any(t => !t.HasUsableIdentity);
        if (IsOurs(settings) && (lacking.Count > 0 || isRefused))
            options.Add(("has other operations than skipped.operations leaves",
                $"{Alter} SET (publish = '"
                    + $"{string.Join(", ", isRefused ? Operations : settings.Operations.Union(Operations))}')"));
        var viaRoot = config.Bool("publish.via.partition.root");
        if ((IsOurs(settings) || _mode == "disabled") && settings.ViaRoot != viaRoot
            && tables.Any(t => t.Kind == 'p' || t.IsPartition))
            options.Add(("names partitions otherwise than publish.via.partition.root says",
                $"{Alter} SET (publish_via_partition_root = {(viaRoot ? "true" : "false")})"));
        if (!settings.Generated && tables.Any(t => t.ReplicaIdentity == 'f' && t.Columns.Any(c => c.Generated)))
            options.Add(("makes the server refuse UPDATE and DELETE on generated columns",
                $"{Alter} SET ({WithGenerated})"));
        return options;
    }

    /// <summary>What to take out of the publication and to put in, so that it has the tables and no others. What it has
    /// of them stays as it is, but for a row filter that came since the connector last ran.</summary>
    private async Task<(List<string> Drops, List<string> Adds, List<TableDescription> Added)> PartsAsync(
        IReadOnlyList<TableDescription> tables, PublicationState? before, CancellationToken cancellation)
    {
        var captured = tables.Select(t => t.Oid).ToHashSet();
        var members = (await StateAsync(cancellation))?.Members ?? [];
        var published = new HashSet<uint>();
        var (drops, adds) = (new List<string>(), new List<string>());
        foreach (var (relation, name, brings) in await ReadPartsAsync(cancellation))
        {
            if (!captured.IsSupersetOf(brings))
            {
                drops.Add(name);
                continue;
            }
            published.UnionWith(brings);
            var now = members.FirstOrDefault(m => m.Relation == relation);
            Allow(tables.FirstOrDefault(t => t.Oid == relation), now);
            if (now is not { Relation: > 0, Filter.Length: > 0 }
                || before?.Members.FirstOrDefault(m => m.Relation == relation) is not { } was
                || was.Filter == now.Filter)
                continue;
            drops.Add(name);
            adds.Add(name + await RestrictionAsync(now with { Filter = was.Filter }, cancellation));
        }
        var added = tables.Where(t => !published.Contains(t.Oid)).ToList();
        if (added.Count > 0)
            adds.Add($"TABLE {await AsBeforeAsync(added, before, cancellation)}");
        return (drops, adds, added);
    }

    private async Task<List<(uint Relation, string Name, uint[] Brings)>> ReadPartsAsync(CancellationToken cancellation)
    {
        var parts = new List<(uint, string, uint[])>();
        await using var command = Command(HasFilters ? $"{PartsSql}\n{SchemaPartsSql}" : PartsSql);
        command.Parameters.Add(new NpgsqlParameter { Value = config.Bool("publish.via.partition.root") });
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        while (await reader.ReadAsync(cancellation))
            parts.Add((reader.GetFieldValue<uint>(0), reader.GetString(1), reader.GetFieldValue<uint[]>(2)));
        return parts;
    }

    /// <summary>The tables, each with the column list and the row filter that it had.</summary>
    private async Task<string> AsBeforeAsync(
        IReadOnlyList<TableDescription> tables, PublicationState? before, CancellationToken cancellation)
    {
        var names = new List<string>();
        foreach (var table in tables)
        {
            var was = before?.Members.FirstOrDefault(m => m.Relation == table.Oid);
            Allow(table, was);
            names.Add(Names([table]) + (was is null ? "" : await RestrictionAsync(was, cancellation)));
        }
        return string.Join(", ", names);
    }

    /// <summary>A column list and a row filter as SQL.</summary>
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

    /// <summary>The privileges that the user lacks to make or change the publication, as SQL; null if none.</summary>
    private async Task<string?> LackedAsync(IReadOnlyList<TableDescription> tables, CancellationToken cancellation)
    {
        await using var command = Command("""
            SELECT concat_ws(' ',
                CASE WHEN $3 AND NOT EXISTS (SELECT FROM pg_publication WHERE pubname = $1)
                          AND NOT EXISTS (SELECT FROM pg_roles WHERE pg_has_role(oid, 'MEMBER') AND (rolsuper
                              OR rolname IN ('rds_superuser', 'cloudsqlsuperuser', 'azure_pg_admin')))
                     THEN format('ALTER ROLE %I SUPERUSER;', current_user) END,
                (SELECT format('ALTER PUBLICATION %I OWNER TO %I;', pubname, current_user)
                 FROM pg_publication WHERE pubname = $1 AND NOT pg_has_role(pubowner, 'USAGE')),
                CASE WHEN NOT has_database_privilege(current_database(), 'CREATE')
                          AND NOT EXISTS (SELECT FROM pg_publication WHERE pubname = $1)
                     THEN format('GRANT CREATE ON DATABASE %I TO %I;', current_database(), current_user) END,
                (SELECT string_agg(format('ALTER TABLE %I.%I OWNER TO %I;', nspname, relname, current_user), ' ')
                 FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
                 WHERE NOT $3 AND c.oid = ANY ($2) AND NOT pg_has_role(relowner, 'USAGE')))
            """);
        command.Parameters.Add(new NpgsqlParameter
        {
            NpgsqlDbType = NpgsqlTypes.NpgsqlDbType.Array | NpgsqlTypes.NpgsqlDbType.Oid,
            Value = tables.Select(t => t.Oid).ToArray(),
        });
        command.Parameters.Add(new NpgsqlParameter { Value = _mode == "all_tables" });
        return await command.ExecuteScalarAsync(cancellation) is string { Length: > 0 } lacked ? lacked : null;
    }

    /// <summary>A captured table outside of the publication would silently give nothing.</summary>
    private async Task<Finding?> MissingAsync(IReadOnlyList<TableDescription> tables, CancellationToken cancellation)
    {
        if (_mode == "no_tables")
            return null;
        var missing = tables.ExceptBy(await PublishedAsync(cancellation), t => t.FullName).ToList();
        return missing.Count == 0 ? null : new Finding("publication_lacks_tables",
            $"publication {_name} does not contain {string.Join(", ", missing.Select(t => t.FullName))}",
            $"ALTER PUBLICATION {PostgresEndpoint.Quoted(_name)} ADD TABLE {Names(missing)}; or narrow "
            + "table.include.list");
    }

    private async Task RunAsync(string sql, CancellationToken cancellation)
    {
        try
        {
            await using var command = new NpgsqlCommand(sql, connection);
            await command.ExecuteNonQueryAsync(cancellation);
        }
        catch (PostgresException e) when (e.SqlState == "42501")
        {
            throw new ConnectorException($"user may not create publication {_name}: {e.MessageText}",
                $"run as the tables' owner or a superuser: {sql}; or: GRANT CREATE ON DATABASE <db> TO <user>; "
                + "and make the user owner of the tables", e);
        }
        catch (PostgresException e) when (e.SqlState[..2] is "42" or "55" or "22" or "0A" && e.SqlState is not
            ("42710" or "42704" or "55P03"))
        {
            throw new ConnectorException($"publication {_name} can't be made what it has to be: {e.MessageText}",
                $"what was tried is: {sql};", e);
        }
        catch (PostgresException e) when (e.SqlState == "42710")
        {
            // Another session made it between our look and our CREATE: what it contains is verified next.
        }
    }

    private async Task<HashSet<string>> PublishedAsync(CancellationToken cancellation)
    {
        await using var command = Command(
            "SELECT schemaname || '.' || tablename FROM pg_publication_tables WHERE pubname = $1");
        return await NamesAsync(command, cancellation);
    }

    private static async Task<HashSet<string>> NamesAsync(NpgsqlCommand command, CancellationToken cancellation)
    {
        var names = new HashSet<string>(StringComparer.Ordinal);
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        while (await reader.ReadAsync(cancellation))
            names.Add(reader.GetString(0));
        return names;
    }

    /// <summary>Null if there is no such publication.</summary>
    private async Task<PublicationSettings?> SettingsAsync(CancellationToken cancellation)
    {
        await using var command = Command(SettingsSql);
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        return !await reader.ReadAsync(cancellation) ? null : new PublicationSettings(reader.GetFieldValue<uint>(0),
            reader.GetString(1).Split(", ", StringSplitOptions.RemoveEmptyEntries), reader.GetBoolean(2),
            reader.GetBoolean(3), reader.GetBoolean(4), reader.GetString(5), reader.GetFieldValue<uint>(6));
    }

    /// <summary>A command with the publication's name as its parameter.</summary>
    private NpgsqlCommand Command(string sql) =>
        new(sql, connection) { Parameters = { new NpgsqlParameter { Value = _name } } };

    private static bool HasOldRows(IEnumerable<string> operations) => operations.Any(o => o is "update" or "delete");

    private static string Names(IReadOnlyList<TableDescription> tables) =>
        string.Join(", ", tables.Select(t => (t.Kind == 'r' ? "ONLY " : "") + t.QuotedName));

    /// <summary>A publication as it is, but for its tables.</summary>
    private sealed record PublicationSettings(uint Oid, IReadOnlyList<string> Operations, bool AllTables, bool ViaRoot,
        bool Generated, string Row, uint Xmin);

    /// <param name="Problem">What is wrong with what it publishes; null if there is none.</param>
    /// <param name="Added">The tables that come into it.</param>
    private sealed record PublicationChange(string? Problem, string Sql, IReadOnlyList<TableDescription> Added);
}
