using System.Globalization;
using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Connect.MySql.Binlog;
using Millrace.Connect.MySql.Binlog.Io;
using Millrace.Connect.MySql.Sessions.Io;
using Millrace.Connect.MySql.Types;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Schemas.Json;

namespace Millrace.Integration.MySql.Binlog;

/// <summary>A session with a database of its own, and the binlog since its last mark.</summary>
internal sealed class BinlogProbe(PrivateMySql server, ServerConnection session, Charsets charsets) : IAsyncDisposable
{
    private static int _databases;

    public static CancellationToken Token => TestContext.Current.CancellationToken;

    public PrivateMySql Server => server;

    public ServerConnection Session => session;

    public MySqlTypes Types { get; } = new(new TypeModes(new ValueModes { Decimal = DecimalMode.String }), charsets);

    /// <summary>The request for the events after the mark.</summary>
    public DumpRequest FromMark { get; private set; } = new(0);

    public static async Task<BinlogProbe> OpenAsync(BinlogServers servers, string product)
    {
        var server = await servers.GetAsync(product);
        var session = await ServerConnection.OpenAsync(server.Endpoint, Token);
        var probe = new BinlogProbe(server, session, await Charsets.LoadAsync(session.QueryAsync, Token));
        var database = $"probe{Interlocked.Increment(ref _databases)}";
        await probe.RunAsync(RowLayout.SessionSetup, $"CREATE DATABASE {database}", $"USE {database}");
        return probe;
    }

    public async Task RunAsync(params string[] statements)
    {
        foreach (var statement in statements)
            await session.QueryAsync(statement, Token);
    }

    public async Task<string> ScalarAsync(string sql) => (await session.QueryAsync(sql, Token))[0][0]!;

    public async Task<GtidSet> ExecutedAsync() =>
        GtidSet.Parse(await ScalarAsync(session.IsMariaDb ? "SELECT @@gtid_binlog_pos" : "SELECT @@gtid_executed"));

    public async Task<DumpRequest> MarkAsync()
    {
        var status = await session.QueryAsync($"SHOW {(session.IsMariaDb ? "MASTER" : "BINARY LOG")} STATUS", Token);
        return FromMark = new DumpRequest(77)
        {
            File = status[0][0]!,
            Position = long.Parse(status[0][1]!, CultureInfo.InvariantCulture),
            StopAtEnd = true,
        };
    }

    /// <summary>Describes each event to the end of the binlog; those described as null are left out.</summary>
    public async Task<List<string>> ReadAsync(Func<BinlogEvent, string?> describe, DumpRequest? request = null)
    {
        List<string> found = [];
        await using var stream = await BinlogStream.OpenAsync(server.Endpoint, request ?? FromMark, Token);
        do
        {
            while (stream.TryRead() is { } next)
                found.AddRange(describe(next) is { } text ? [text] : []);
        }
        while (await stream.WaitAsync(Token));
        return found;
    }

    /// <summary>The new rows since the mark in JSON. One table must have changed.</summary>
    public async Task<List<string>> StreamedAsync(DeclaredColumn[] columns, DumpRequest? request = null)
    {
        var (layout, change) = (await Types.LayoutAsync(columns, Token), new RowChange());
        var types = columns.Select(Types.TypeOf).ToArray();
        List<string> rows = [];
        await ReadAsync(next =>
        {
            if (next.Kind == EventKind.TableMap)
                Assert.Null(layout.Mismatch(next.Table));
            while (next.Kind == EventKind.Rows && layout.ReadChange(next, change))
                rows.Add(Json(types, next.Operation == Operation.Delete ? change.Before : change.After));
            return null;
        }, request);
        return rows;
    }

    public async Task<List<string>> SelectedAsync(DeclaredColumn[] columns, string from)
    {
        var (layout, row) = (await Types.LayoutAsync(columns, Token), new Row());
        var types = columns.Select(Types.TypeOf).ToArray();
        List<string> rows = [];
        await session.StartQueryAsync($"SELECT {layout.SelectList} FROM {from}", Token);
        do
        {
            while (session.TryReadRow(out var bytes))
            {
                layout.ReadQueryRow(bytes.Span, row);
                rows.Add(Json(types, row));
            }
        }
        while (await session.WaitForRowsAsync(Token));
        return rows;
    }

    /// <summary>A table's columns from information_schema. Labels must have neither quotes nor escapes.</summary>
    public async Task<DeclaredColumn[]> ColumnsAsync(string table) =>
    [
        .. (await session.QueryAsync("SELECT COLUMN_NAME, DATA_TYPE, COLUMN_TYPE, CHARACTER_SET_NAME, IS_NULLABLE "
            + $"FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME = '{table}' "
            + "ORDER BY ORDINAL_POSITION", Token)).Select(row => Definition(row!)),
    ];

    public ValueTask DisposeAsync() => session.DisposeAsync();

    private static DeclaredColumn Definition(string[] row)
    {
        var arguments = row[2].Split('(', ')') is [_, var inner, ..] ? inner : "";
        var hasLabels = row[1] is "enum" or "set";
        int?[] numbers = hasLabels || arguments == "" ? []
            : [.. arguments.Split(',').Select(number => int.Parse(number, CultureInfo.InvariantCulture))];
        return new DeclaredColumn(row[0], row[1])
        {
            Length = numbers.ElementAtOrDefault(0),
            Scale = numbers.ElementAtOrDefault(1),
            Unsigned = row[2].Contains(" unsigned", StringComparison.Ordinal),
            Charset = row[3],
            NotNull = row[4] == "NO",
            Labels = hasLabels ? arguments[1..^1].Split("','") : [],
        };
    }

    private static string Json(ColumnType[] types, Row row)
    {
        var output = new JsonOutput();
        foreach (var (i, type) in types.Index())
        {
            output.Raw(i > 0 ? "," : "");
            if (row.Kind(i) == ValueKind.Text)
                type.Write(row.Text(i), output);
            else
                output.Raw(row.Kind(i) == ValueKind.Null ? "null" : "absent");
        }
        return Encoding.UTF8.GetString(output.Written);
    }
}
