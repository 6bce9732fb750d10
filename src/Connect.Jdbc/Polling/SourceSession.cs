using System.Data.Common;
using System.Globalization;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Polling;

/// <summary>A column of a result.</summary>
/// <param name="Name">Its name or alias.</param>
/// <param name="Type">Its type. A type that Kafka Connect lacks is text.</param>
/// <param name="Expression">The SQL that returns its value as text, or as bytes if it is binary.</param>
internal sealed record ResultColumn(string Name, DataType Type, string Expression)
{
    public bool AllowsNull { get; init; }

    public bool IsAutoIncrement { get; init; }
}

/// <summary>The database's time.</summary>
/// <param name="Seconds">The instant, rounded down to whole seconds since 1970.</param>
/// <param name="OffsetSeconds">By how much the server's default time zone is ahead of UTC.</param>
internal sealed record DatabaseClock(long Seconds, int OffsetSeconds);

/// <summary>One connection to the polled database. It throws its driver's exceptions. Owned by one task.</summary>
internal abstract class SourceSession(PollingSettings settings) : IAsyncDisposable
{
    public PollingSettings Settings => settings;

    public abstract SqlDialect Dialect { get; }

    /// <summary>Selects the schema, the name and the JDBC type of each table that is not the system's.</summary>
    protected abstract string TablesSql { get; }

    /// <summary>Selects the parts of a <see cref="DatabaseClock"/>.</summary>
    protected abstract string ClockSql { get; }

    protected abstract string BeginSql { get; }

    public static async Task<SourceSession> OpenAsync(PollingSettings settings, CancellationToken cancellation)
    {
        // Each product is named only inside a lambda, so that only its own driver is loaded.
        Func<SourceSession> create =
            settings.IsMySql ? () => new MySqlSession(settings) : () => new PostgresSession(settings);
        var session = create();
        try
        {
            await session.ConnectAsync(cancellation);
            return session;
        }
        catch
        {
            await session.DisposeAsync();
            throw;
        }
    }

    public async Task<List<TableName>> TablesAsync(CancellationToken cancellation) =>
    [
        .. (await QueryAsync(TablesSql, cancellation)).Where(row => settings.TableTypes.Contains(row[2]))
            .Select(row => new TableName(row[0], row[1]!)),
    ];

    public async Task<DatabaseClock> ClockAsync(CancellationToken cancellation)
    {
        var row = (await QueryAsync(ClockSql, cancellation))[0];
        return new(long.Parse(row[0]!, CultureInfo.InvariantCulture), int.Parse(row[1]!, CultureInfo.InvariantCulture));
    }

    /// <summary>When the server started, in ms since 1970; null if it does not say. Not for a transaction.
    /// </summary>
    public async Task<long?> ServerStartAsync(CancellationToken cancellation)
    {
        try
        {
            return await ReadServerStartAsync(cancellation);
        }
        catch (DbException e) when (!e.IsTransient)
        {
            return null;
        }
    }

    /// <summary>Begins a transaction. Its locks keep a table as it was described until it has been read.</summary>
    public Task BeginAsync(CancellationToken cancellation) => QueryAsync(BeginSql, cancellation);

    /// <summary>Runs statements, and returns their rows as text.</summary>
    public async Task<List<string?[]>> QueryAsync(string sql, CancellationToken cancellation)
    {
        await using var command = Command(sql);
        return await TextRows.ReadAsync(command, cancellation);
    }

    /// <summary>Passes each row of a result to a callback, as strings, arrays of bytes and DBNull.</summary>
    public async Task ReadAsync(string sql, Func<object[], ValueTask> take, CancellationToken cancellation)
    {
        await using var command = Command(sql);
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        var cells = new object[reader.FieldCount];
        try
        {
            while (await reader.ReadAsync(cancellation))
            {
                reader.GetValues(cells);
                await take(cells);
            }
        }
        catch (Exception e) when (e is not DbException)
        {
            // Closing the reader would otherwise read all remaining rows. The cancellation must not hide the cause.
            command.Cancel();
            await CloseAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }

        async Task CloseAsync() => await reader.CloseAsync();
    }

    public abstract Task<List<ResultColumn>> DescribeAsync(
        PolledTable table, DatabaseClock clock, CancellationToken cancellation);

    public abstract ValueTask DisposeAsync();

    protected abstract DbCommand Command(string sql);

    protected abstract Task ConnectAsync(CancellationToken cancellation);

    protected abstract Task<long?> ReadServerStartAsync(CancellationToken cancellation);

    protected static DataType Integer(int bits) => new(LogicalKind.Integer) { Bits = bits };

    protected static DataType Float(int bits) => new(LogicalKind.Float) { Bits = bits };
}
