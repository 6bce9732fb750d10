using System.Text.RegularExpressions;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.MySql.Config;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.History;
using Millrace.Connect.MySql.Servers;
using Millrace.Connect.MySql.Sessions.Io;

namespace Millrace.Connect.MySql.Checks;

/// <summary>
/// Checks the server's settings, the user's privileges and the captured tables. Privileges are tried, not looked up, so
/// roles and the many names of one privilege need no rules here.
/// </summary>
internal sealed partial class Preflight(Server server)
{
    private readonly List<Finding> _found = [];
    private readonly MySqlProvider _provider = new(server);
    private string _account = "";

    public async Task<IReadOnlyList<Finding>> RunAsync(
        IReadOnlyList<SourceTable> captured, CancellationToken cancellation)
    {
        var user = await server.ScalarAsync("SELECT CURRENT_USER()", cancellation);
        var at = user.LastIndexOf('@');
        _account = at < 0 ? user : $"{TableName.Quote(user[..at])}@{TableName.Quote(user[(at + 1)..])}";
        await _provider.RecognizeAsync(cancellation);
        CheckSettings();
        await CheckReplicationAsync(cancellation);
        if (await Replication.CheckAsync(server, cancellation) is { } stopped)
            _found.Add(stopped);
        if (server.Setting("log_bin") == "ON")
            await CheckBinlogAsync(captured, cancellation);
        await CheckDatabasesAsync(cancellation);
        if (captured.Count == 0 && !_found.Exists(it => it.Name == "select_privilege")
            && !(await server.QueryAsync("SHOW GRANTS", cancellation)).Any(row => ReadGrant().IsMatch(row[0]!)))
            Error("select_privilege", $"{_account} may not read any table", $"GRANT SELECT ON *.* TO {_account};");
        foreach (var table in captured)
            await CheckTableAsync(new TableName(table.Schema, table.Name), cancellation);
        return _found;
    }

    private void Error(string name, string problem, string cure) => _found.Add(new Finding(name, problem, cure));

    private void Hint(string name, string problem, string cure) =>
        _found.Add(new Finding(name, problem, cure) { Severity = Severity.Hint });

    private string Set(string name, string value) => _provider.Set(name, value);

    private void CheckSettings()
    {
        if (server.Setting("log_bin") != "ON")
            Error("log_bin", "the server writes no binlog", _provider.EnableBinlog);
        foreach (var (name, value) in new[] { ("binlog_format", "ROW"), ("binlog_row_image", "FULL") })
        {
            if (server.Setting(name) is var actual && actual != value)
                Error(name, $"{name} is {actual}, so the binlog lacks whole rows; sessions that are open keep their "
                    + "value until they reconnect", Set(name, $"'{value}'"));
        }
        var config = server.Context.Config;
        if (config[MySqlProperties.ServerId] is var id and > 0 && id == Server.Number(server.Setting("server_id")))
            Error("server_id", $"database.server.id={id} is the server's own ID", "choose another, or remove it");
        if (server.Setting("sync_binlog") != "1")
            Hint("sync_binlog", "after a power failure the binlog and the tables may disagree, because sync_binlog is "
                + server.Setting("sync_binlog"), Set("sync_binlog", "1"));
        if (_provider.CheckRetention() is { } retention)
            _found.Add(retention);
        if (config[MySqlProperties.IncludeQuery] && server.Setting("binlog_rows_query_log_events") == "OFF")
            Hint("include_query", "include.query has no effect, because the binlog has no statements",
                Set("binlog_rows_query_log_events", "ON"));
        if (config[MySqlProperties.SnapshotLockingMode] is var mode and not ("minimal" or "none"))
            Hint("snapshot_locking_mode", $"snapshot.locking.mode={mode} acts as minimal: a read lock may be taken "
                + "while the readers start, and is never kept", "remove snapshot.locking.mode, or set it to none");
    }

    /// <summary>A writable server may replicate only databases that are not captured, so the connector runs.</summary>
    private async Task CheckReplicationAsync(CancellationToken cancellation)
    {
        const string Cure = "add log_slave_updates to its configuration file and restart it";
        if (server.Setting("log_replica_updates") == "ON" || server.Setting("log_slave_updates") == "ON")
            return;
        if (server.IsReadOnly)
            Error("log_replica_updates", "the server is read-only and does not log what it replicates", Cure);
        else if (server.Setting("wsrep_on") == "ON" || await IsReplicaAsync(cancellation))
            _found.Add(Finding.Wrong("log_replica_updates", null, "the server does not log what it replicates, so the "
                + "topics miss the changes that are made on other servers", $"{Cure}. If it replicates no captured "
                + "table, " + SourceRemedies.Accept(server.Context.Config, "log_replica_updates", null)));
    }

    private async Task<bool> IsReplicaAsync(CancellationToken cancellation)
    {
        try
        {
            return await server.QueryAsync(server.IsMariaDb ? "SHOW GLOBAL STATUS LIKE 'Slaves_running'"
                : "SELECT COUNT(*) FROM performance_schema.replication_applier_status WHERE SERVICE_STATE = 'ON'",
                cancellation) is [[.., not "0"]];
        }
        catch (MySqlServerException e) when (CatalogReader.IsAboutTable(e))
        {
            return false;
        }
    }

    private async Task CheckBinlogAsync(IReadOnlyList<SourceTable> captured, CancellationToken cancellation)
    {
        var position = new BinlogPosition("", 4);
        try
        {
            var status = await server.StatusAsync(cancellation);
            position = new BinlogPosition(status[0]!, Server.Number(status[1]));
            var (only, ignored) = (Names(status[2]), Names(status[3]));
            foreach (var database in captured.Select(table => table.Schema).Distinct()
                .Where(it => only.Length > 0 ? !only.Contains(it) : ignored.Contains(it)))
                Error("binlog_filter", $"the server does not log the database {database}",
                    "remove binlog_do_db and binlog_ignore_db from its configuration file and restart it");
        }
        catch (MySqlServerException e) when (e.Code == 1227)
        {
            Error("replication_client", $"{_account} may not read the binlog's position",
                $"GRANT REPLICATION CLIENT ON *.* TO {_account};");
        }
        try
        {
            await using var events = server.ScanAsync(position, cancellation).GetAsyncEnumerator(cancellation);
            await events.MoveNextAsync();
        }
        catch (MySqlServerException e) when (e.Code is 1227 or 1045)
        {
            Error("replication_slave", $"{_account} may not read the binlog",
                $"GRANT REPLICATION SLAVE ON *.* TO {_account};");
        }

        static string[] Names(string? list) => (list ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries);
    }

    /// <summary>The catalog hides what a user may not read, so a listed name is tried if it is no pattern.</summary>
    private async Task CheckDatabasesAsync(CancellationToken cancellation)
    {
        var config = server.Context.Config;
        var names = config[MySqlProperties.DatabaseIncludeList].Select(database => (database, "*"))
            .Concat(
                config[CaptureProperties.TableIncludeList].Select(it => it.Replace("\\.", ".", StringComparison.Ordinal)
                .Split('.') is [var database, var table] ? (database, table) : ("", "")));
        foreach (var (database, table) in names
            .Where(it => IsPlain(it.Item1) && (it.Item2 == "*" || IsPlain(it.Item2))))
        {
            var quoted = table == "*" ? $"{TableName.Quote(database)}.*" : new TableName(database, table).Quoted();
            if (table == "*" ? await IsHiddenAsync(database, cancellation)
                : await ErrorOfAsync($"SELECT 1 FROM {quoted} LIMIT 0", cancellation) is 1044 or 1142)
                Error("select_privilege", $"{_account} may not read {database}.{table}",
                    $"GRANT SELECT ON {quoted} TO {_account};");
        }

        static bool IsPlain(string name) =>
            name.Length > 0 && name.All(c => char.IsLetterOrDigit(c) || c is '_' or '-');
    }

    /// <summary>
    /// MariaDB may show a database as empty to a user who cannot read it. A query of a table that does not exist tells
    /// the two apart, because privileges are checked first.
    /// </summary>
    private async Task<bool> IsHiddenAsync(string database, CancellationToken cancellation)
    {
        try
        {
            if (await server.QueryAsync($"SHOW TABLES FROM {TableName.Quote(database)}", cancellation) is not [])
                return false;
        }
        catch (MySqlServerException e) when (CatalogReader.IsAboutTable(e))
        {
            if (e.Code == 1044)
                return true;
        }
        var absent = new TableName(database, "millrace_preflight").Quoted();
        return server.IsMariaDb && await ErrorOfAsync($"SELECT 1 FROM {absent} LIMIT 0", cancellation) is 1044 or 1142;
    }

    private async Task CheckTableAsync(TableName name, CancellationToken cancellation)
    {
        var missing = new Finding("select_privilege", $"{_account} may not read {name}",
            $"GRANT SELECT ON {name.Quoted()} TO {_account};");
        if (await ErrorOfAsync($"SELECT 1 FROM {name.Quoted()} LIMIT 0", cancellation) == 1142)
        {
            _found.AddRange(_found.Contains(missing) ? [] : [missing]);
            return;
        }
        try
        {
            CheckDefinition(name, (await server.QueryAsync($"SHOW CREATE TABLE {name.Quoted()}", cancellation))[0][1]!);
        }
        catch (MySqlServerException e) when (CatalogReader.IsAboutTable(e))
        {
            if (e.Code == 1142)
                Error("definition_privilege", $"{_account} has privileges only on columns of {name}, so it may not "
                    + "read the table's definition", $"GRANT SHOW VIEW ON {name.Quoted()} TO {_account};");
        }
    }

    private void CheckDefinition(TableName name, string sql)
    {
        var table = CatalogReader.Parse(server, name, sql);
        if (table.Unknown is { } reason)
            Error("table_definition", $"cannot capture {name}: {reason}", $"add {name} to table.exclude.list");
        if (table.Columns.Any(column => column is { IsRowEnd: true, Type: "bigint" }))
            Error("system_versioning", $"{name} is versioned by transaction IDs, so MariaDB logs its changes as "
                + "statements, without their rows", $"add {name} to table.exclude.list");
        if (OldFraction().IsMatch(sql))
            _found.Add(new Finding("temporal_format", $"{name} has fractions of seconds in the format of MariaDB 5.3, "
                + "whose row events cannot be read",
                $"SET GLOBAL mysql56_temporal_format = ON; ALTER TABLE {name.Quoted()} FORCE;")
            {
                Severity = SnapshotProperties.ResyncsGaps(server.Context.Config) ? Severity.Hint
                    : Severity.Error,
            });
        if (Engine().Match(sql) is { Success: true, Groups: [_, { Value: not ("InnoDB" or "ROCKSDB") } engine] })
            Hint("storage_engine", $"{name} uses {engine}, which has no snapshots, so changes during the initial "
                + "snapshot may appear twice", $"ALTER TABLE {name.Quoted()} ENGINE=InnoDB;");
        var cascadesDeletes = sql.Contains(" ON DELETE CASCADE", StringComparison.Ordinal)
            || sql.Contains(" ON DELETE SET NULL", StringComparison.Ordinal);
        // Tools declare ON UPDATE CASCADE by default, also for keys that never change.
        if (Cascade().IsMatch(sql) && !cascadesDeletes)
            _found.Add(new Finding("foreign_key_cascade", "InnoDB does not log the changes that a foreign key's "
                + $"CASCADE or SET NULL makes in {name}, so its topic misses them if a referenced key is updated",
                "do not update the referenced keys, or remove the action")
            { Severity = Severity.Hint, Table = name.ToString() });
        else if (cascadesDeletes)
            WrongTopic("foreign_key_cascade", name, "InnoDB does not log the changes that a foreign key's CASCADE or "
                + $"SET NULL makes in {name}, so its topic misses them",
                "remove the action, and change those rows with statements of their own", "the sinks carry it out");
        foreach (var column in table.Columns.Where(it => it.Charset is "utf8mb4" or "utf16" or "utf32" or "gb18030"
            && it.Labels.Any(label => label.Contains('?', StringComparison.Ordinal))))
            WrongTopic("enum_label", name, $"a label of {name}.{column.Name} has a question mark. If the server shows "
                + "it in place of a character such as an emoji, streamed events do too",
                "change the column to VARCHAR", "the question mark is real");
    }

    /// <summary>A pipeline gets a hint, because it carries out cascades and compares its rows by itself.</summary>
    /// <param name="harmlessIf">The case in which the user accepts the finding.</param>
    private void WrongTopic(string code, TableName table, string problem, string cure, string harmlessIf)
    {
        var config = server.Context.Config;
        _found.Add(JournalProperties.HasJournal(config.All)
            ? new Finding(code, problem, cure) { Severity = Severity.Hint, Table = table.ToString() }
            : Finding.Wrong(code, table.ToString(), problem,
                $"{cure}. If {harmlessIf}, " + SourceRemedies.Accept(config, code, table.ToString())));
    }

    [GeneratedRegex(@"\([1-6]\) /\* mariadb-5\.3 \*/")]
    private static partial Regex OldFraction();

    [GeneratedRegex(@"^GRANT .*\b(SELECT|ALL PRIVILEGES)\b.* ON ")]
    private static partial Regex ReadGrant();

    [GeneratedRegex(@"^\).* ENGINE=(\w+)", RegexOptions.Multiline)]
    private static partial Regex Engine();

    [GeneratedRegex("^  CONSTRAINT .* FOREIGN KEY .* ON (DELETE|UPDATE) (CASCADE|SET NULL)", RegexOptions.Multiline)]
    private static partial Regex Cascade();

    /// <summary>Returns 0 if the statement succeeds, or the code of an error about its table.</summary>
    private async Task<int> ErrorOfAsync(string sql, CancellationToken cancellation)
    {
        try
        {
            await server.QueryAsync(sql, cancellation);
            return 0;
        }
        catch (MySqlServerException e) when (CatalogReader.IsAboutTable(e))
        {
            return e.Code;
        }
    }
}
