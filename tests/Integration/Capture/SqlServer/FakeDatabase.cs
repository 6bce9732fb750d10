using System.Globalization;
using Values = System.Collections.Generic.Dictionary<string, object?>;

namespace Millrace.Integration.Capture.SqlServer;

/// <summary>
/// A model of one database with CDC, after Microsoft's description of the change tables and jobs. A value is a long or
/// the driver's text, and a table's first column is its key. Each method locks the database.
/// </summary>
internal sealed class FakeDatabase(string name)
{
    private readonly List<Action> _uncaptured = [];
    private long _lsn = 0x100;
    private int _ids = 1000;

    public Lock Gate { get; } = new();

    public string Name => name;

    public bool IsEnabled { get; set; } = true;

    public bool MayReadChanges { get; set; } = true;

    public long AgeSeconds { get; set; }

    /// <summary>The time of the next commits.</summary>
    public DateTimeOffset Clock { get; set; } = new(2026, 1, 2, 4, 4, 5, 6, TimeSpan.FromHours(1));

    public bool AllowsSnapshots { get; set; }

    public bool MayUnmask { get; set; }

    /// <summary>Whether the user has VIEW DEFINITION, without which the catalog shows no security policy.</summary>
    public bool SeesPolicies { get; set; } = true;

    /// <summary>Azure SQL Database has no Agent, and no option can be set.</summary>
    public bool IsAzureSql { get; set; }

    /// <summary>The option max text repl size. A new server has 65536.</summary>
    public long TextLimit { get; set; } = -1;

    /// <summary>Whether commits reach the change tables only by <see cref="Scan"/>.</summary>
    public bool IsJobStopped { get; set; }

    public Dictionary<string, Table> Tables { get; } = [];

    public List<Instance> Instances { get; } = [];

    /// <summary>cdc.lsn_time_mapping.</summary>
    public List<string> Log { get; } = [Hex(0x100)];

    /// <summary>Its tran_end_time by LSN, where that is not the usual one.</summary>
    public Dictionary<string, string> Times { get; } = [];

    public static string Hex(long lsn) => lsn.ToString("x20", CultureInfo.InvariantCulture);

    /// <param name="table">Its name in schema dbo.</param>
    /// <param name="columns">Each as "name type [max_length]".</param>
    public void Create(string table, params string[] columns) => Commit(_ =>
    {
        Tables[table] = new Table(++_ids, table);
        Array.ForEach(columns, column => AddTo(Tables[table], column));
    });

    public void AddColumn(string table, string column) => Commit(_ => AddTo(Tables[table], column));

    public void DropColumn(string table, string column) => Commit(_ =>
    {
        Tables[table].Columns.RemoveAll(it => it.Name == column);
        Tables[table].Version++;
        foreach (var row in Tables[table].Rows.Values)
            row.Remove(column);
    });

    public void RenameColumn(string table, string column, string name) => Commit(_ =>
    {
        var own = Tables[table];
        Assert.False(Instances.Exists(it => it.Table == own), "SQL Server renames no column of a captured table");
        var place = own.Columns.FindIndex(it => it.Name == column);
        own.Columns[place] = own.Columns[place] with { Name = name };
        own.Version++;
        foreach (var row in own.Rows.Values)
            row[name] = row.Remove(column, out var value) ? value : null;
    });

    public void Enable(string table, string? instance = null) => Commit(transaction => Instances.Add(
        new Instance(++_ids, instance ?? $"dbo_{table}", Tables[table], [.. Tables[table].Columns])
        {
            Start = transaction.Lsn,
        }));

    public void Disable(string instance) => Commit(_ => Instances.RemoveAll(it => it.Name == instance));

    /// <summary>The cleanup job, with everything before now too old.</summary>
    public void CleanUp() => Commit(_ =>
    {
        var watermark = Log[^1];
        Log.RemoveRange(0, Log.Count - 1);
        foreach (var instance in Instances.Where(it => string.CompareOrdinal(it.Start, watermark) < 0))
        {
            instance.Start = watermark;
            instance.Changes.RemoveAll(row => string.CompareOrdinal((string)row["__$start_lsn"]!, watermark) < 0);
        }
    });

    /// <summary>Returns the transaction's LSN.</summary>
    public string Commit(Action<Transaction> work)
    {
        lock (Gate)
        {
            var transaction = new Transaction(this, _lsn += 0x100000);
            work(transaction);
            _uncaptured.Add(() => Log.Add(transaction.Lsn));
            if (!IsJobStopped)
                Scan();
            return transaction.Lsn;
        }
    }

    public void Scan()
    {
        lock (Gate)
        {
            _uncaptured.ForEach(capture => capture());
            _uncaptured.Clear();
        }
    }

    private void AddTo(Table table, string column)
    {
        var parts = column.Split(' ');
        table.Columns.Add(new Column(++_ids, parts[0], parts[1], parts.ElementAtOrDefault(2) ?? "8"));
        table.Version++;
    }

    public sealed record Column(int Id, string Name, string Type, string Bytes)
    {
        public (int Precision, int Scale) Digits => Type switch
        {
            "time" or "datetime2" or "datetimeoffset" => (27, 7),
            "datetime" => (23, 3),
            "decimal" => (10, 2),
            _ => (0, 0),
        };
    }

    public sealed record Table(int Id, string Name)
    {
        public List<Column> Columns { get; } = [];

        public Dictionary<object, Values> Rows { get; } = [];

        public List<string> Computed { get; } = [];

        public int Version { get; set; }

        public bool HasKey { get; set; } = true;

        /// <summary>Without any permission on a table, the catalog does not show it.</summary>
        public bool IsGranted { get; set; } = true;

        public bool CanSwitchPartitions { get; set; }

        public List<string> Masked { get; } = [];

        /// <summary>The columns whose code page is not the database's.</summary>
        public List<string> Cyrillic { get; } = [];

        /// <summary>The filter predicate of a security policy.</summary>
        public Func<Values, bool>? Policy { get; set; }
    }

    public sealed record Instance(int Id, string Name, Table Table, List<Column> Columns)
    {
        public string Start { get; set; } = "";

        public List<Values> Changes { get; } = [];
    }

    public sealed class Transaction(FakeDatabase database, long lsn)
    {
        private long _command;

        public string Lsn { get; } = Hex(lsn);

        /// <summary>Inserts or updates a row with values in the order of the columns.</summary>
        /// <exception cref="InvalidOperationException">A value is too large for a captured table.</exception>
        public void Put(string table, params object?[] values)
        {
            var into = database.Tables[table];
            if (database.TextLimit >= 0 && database.Instances.Exists(it => it.Table == into)
                && values.OfType<string>().Any(text => text.Length > database.TextLimit))
                throw new InvalidOperationException("Length of LOB data to be replicated exceeds configured maximum");
            var old = into.Rows.GetValueOrDefault(values[0]!);
            var row = into.Rows[values[0]!] = new Values(old ?? []);
            foreach (var (column, value) in into.Columns.Zip(values))
                row[column.Name] = value;
            var change = ++_command;
            if (old is not null)
                Capture(into, 3, change, old, row);
            Capture(into, old is null ? 2 : 4, change, row, old);
        }

        public void Delete(string table, object key)
        {
            if (database.Tables[table].Rows.Remove(key, out var old))
                Capture(database.Tables[table], 1, ++_command, old, null);
        }

        /// <summary>An update of keys: first every delete, then every insert, each pair with one __$seqval.</summary>
        public void Move(string table, params (long From, long To)[] moves)
        {
            var into = database.Tables[table];
            var rows = moves.Select(move => (Change: ++_command, Old: into.Rows[move.From], move)).ToList();
            foreach (var (change, old, move) in rows)
            {
                into.Rows.Remove(move.From);
                _command++;
                Capture(into, 1, change, old, null);
            }

            foreach (var (change, old, move) in rows)
            {
                _command++;
                Capture(into, 2, change, into.Rows[move.To] = new(old) { [into.Columns[0].Name] = move.To }, null);
            }
        }

        private void Capture(Table table, long operation, long change, Values row, Values? other)
        {
            foreach (var instance in database.Instances.Where(it => it.Table == table))
            {
                var (mask, captured) = (0, new Values
                {
                    ["__$start_lsn"] = Lsn,
                    ["__$command_id"] = _command,
                    ["__$seqval"] = Hex(lsn - 0x100000 + change),
                    ["__$operation"] = operation,
                    [FakeExpressions.CommitTime] = database.Clock.ToString("O", CultureInfo.InvariantCulture),
                });
                foreach (var (index, column) in instance.Columns.Index())
                {
                    var value = row.GetValueOrDefault(column.Name);
                    var isSame = other is not null && Equals(value, other.GetValueOrDefault(column.Name));
                    mask |= isSame ? 0 : 1 << index;
                    captured[column.Name] = (column.Type == "text" && operation is 1 or 3)
                        || (column.Bytes == "-1" && operation == 3 && isSame) ? null
                        : table.Cyrillic.Contains(column.Name) && value is string text
                            ? string.Concat(text.Select(c => char.IsAscii(c) ? c : '?')) : value;
                }

                captured["__$update_mask"] = mask.ToString("x4", CultureInfo.InvariantCulture);
                database._uncaptured.Add(() => instance.Changes.Add(captured));
            }
        }
    }
}
