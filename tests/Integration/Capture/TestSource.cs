using System.Globalization;
using System.Text.Json.Nodes;
using Millrace.Connect.Runtime;

namespace Millrace.Integration.Capture;

/// <summary>
/// An empty database of one product, as <see cref="SourceContract"/> drives it. Each table has an integer key and a
/// text column v. Names may need quoting.
/// </summary>
internal abstract class TestSource : IAsyncDisposable
{
    public abstract IConnectorPlugin Plugin { get; }

    /// <summary>The class, the connection, and whatever confines a connector to this database.</summary>
    /// <param name="name">The connector's name, for what the server needs to be unique.</param>
    public abstract Dictionary<string, string> Properties(string name);

    /// <summary>Whether rows have columns, so that column rules apply and a key can change.</summary>
    public virtual bool IsRelational => true;

    /// <summary>False for a stand-in, which only a connector in the tests' own process can reach.</summary>
    public virtual bool IsProcess => true;

    public string IncludeList => IsRelational ? "table.include.list" : "collection.include.list";

    /// <summary>The table's name in signals, and in its topic after the prefix.</summary>
    public abstract string FullName(string table);

    /// <summary>The table's name in include lists and column rules.</summary>
    public virtual string RuleName(string table) => FullName(table);

    public abstract Task CreateAsync(string table);

    /// <summary>Commits one transaction. Several tasks call it at once, on different rows.</summary>
    public abstract Task ApplyAsync(IReadOnlyList<Write> writes);

    /// <summary>Runs DDL that keeps the key and v, such as adding or dropping another column.</summary>
    /// <param name="table">The table.</param>
    /// <param name="step">Counts from 0. A step may have been lost in a kill, or may have succeeded unnoticed.</param>
    public abstract Task AlterAsync(string table, int step);

    /// <summary>Gives a row another key with one UPDATE. Only for a relational source.</summary>
    public virtual Task MoveAsync(string table, long from, long to) => throw new NotSupportedException();

    public abstract Task<Dictionary<long, string>> RowsAsync(string table);

    /// <summary>Makes the server forget the changes so far, while the connector is stopped.</summary>
    public abstract Task LoseLogAsync(string connector);

    /// <summary>The server's data directory; null if the tests do not have it.</summary>
    public virtual string? DataDirectory => null;

    /// <summary>Creates a user with only the documented rights, and returns the properties that choose it.</summary>
    public virtual Task<string[]> PlainUserAsync() => Task.FromResult<string[]>([]);

    /// <summary>kill -9.</summary>
    public abstract Task KillAsync();

    /// <summary>Starts the server again, and returns when it takes writes.</summary>
    public abstract Task BootAsync();

    public virtual long IdOf(JsonNode key) => long.Parse(key["id"]!.ToString(), CultureInfo.InvariantCulture);

    /// <summary>The column v of an event's after.</summary>
    public virtual string ValueOf(JsonNode after) => after["v"]!.ToString();

    public abstract ValueTask DisposeAsync();
}

/// <summary>Inserts or updates a row; deletes it, if it exists, where the value is null.</summary>
internal sealed record Write(string Table, long Id, string? Value);
