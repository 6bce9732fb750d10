using System.Globalization;
using Millrace.Integration.Upgrade.Recorded;
using Millrace.Shared;

namespace Millrace.Integration.Life.Databases;

internal enum Side
{
    Source,
    Target,
}

/// <summary>
/// Tables in any product. The pipeline reaches them through a proxy. The judge connects directly, with the product's
/// own client.
/// </summary>
internal abstract class Store(string product, Side side = Side.Target) : IAsyncDisposable
{
    public string Product => product;

    public Side Side => side;

    public RecordedPort Proxy { get; private set; } = new(FreePort.Next());

    public abstract string Url { get; }

    /// <summary>The data directory of a server that is not shared.</summary>
    public virtual string Data => throw new NotSupportedException($"The server of {product} is shared.");

    /// <summary>Whether a row may lack the field of a NULL, because its table has no columns.</summary>
    public virtual bool OmitsNulls => false;

    public virtual bool HasEmptyTables => true;

    protected abstract int Port { get; }

    public async Task StartAsync()
    {
        await PrepareAsync();
        await Proxy.ForwardAsync(Port);
    }

    /// <summary>Keeps the pipeline away during an action, which may replace the server.</summary>
    public async Task DisconnectedAsync(Func<Task> action)
    {
        Proxy.Redirect(null);
        await action();
        Proxy.Redirect(Port);
    }

    public async Task ChangeAddressAsync()
    {
        await Proxy.DisposeAsync();
        Proxy = new RecordedPort(FreePort.Next());
        await Proxy.ForwardAsync(Port);
    }

    /// <summary>A shared server only becomes unreachable.</summary>
    public virtual Task KillAsync()
    {
        Proxy.Redirect(null);
        return Task.CompletedTask;
    }

    public virtual Task BootAsync()
    {
        Proxy.Redirect(Port);
        return Task.CompletedTask;
    }

    /// <summary>Removes all tables, and all that the pipeline has stored beside them.</summary>
    public abstract Task EmptyAsync();

    public abstract Task DropAsync(Table table);

    /// <summary>Makes the changes, in one transaction if the product has transactions.</summary>
    public abstract Task CommitAsync(params IEnumerable<Change> changes);

    public abstract Task<List<string>> TablesAsync();

    /// <summary>The text of each row's values by column. If a column is named, the others may be absent.</summary>
    public abstract Task<List<Dictionary<string, string?>>> RowsAsync(Table table, string? column = null);

    /// <summary>All that the store has, with the pipeline's own tables, as one text in which to search for a value.
    /// </summary>
    public virtual async Task<string> DumpAsync()
    {
        var values = new List<string?>();
        foreach (var table in await TablesAsync())
            values.AddRange((await RowsAsync(new Table(0, table, KeyKind.Number))).SelectMany(row => row.Values));
        return string.Join('\n', values);
    }

    /// <summary>The amount in a row of the ledger; null without that row.</summary>
    public virtual async Task<long?> LedgerAsync(int row) =>
        (await RowsAsync(Table.Ledger)).Find(it => it["n"] == $"{row}")?["amount"] is { } amount
            ? long.Parse(amount, CultureInfo.InvariantCulture)
            : null;

    /// <summary>What a user of this product builds on a table of the target.</summary>
    public virtual IEnumerable<UserObject> UserObjectsOn(Table table) => [];

    public async ValueTask DisposeAsync()
    {
        await Proxy.DisposeAsync();
        await RemoveAsync();
    }

    public override string ToString() => side == Side.Source ? "the source" : "the target";

    /// <summary>Starts a server, or takes a place in a shared one.</summary>
    protected abstract Task PrepareAsync();

    protected abstract Task RemoveAsync();
}
