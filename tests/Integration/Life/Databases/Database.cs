using Millrace.Integration.Pipelines;
using Millrace.Integration.Upgrade.Recorded;
using Millrace.Shared;

namespace Millrace.Integration.Life.Databases;

internal enum Side
{
    Source,
    Target,
}

/// <summary>The ledger's entry for a table, and the table's real sum, in one snapshot.</summary>
internal sealed record Balance(long Recorded, long Sum);

/// <summary>
/// A database in a server of its own. The pipeline reaches it through a proxy, as a user with only the documented
/// rights. The judge connects directly, with the product's own driver.
/// </summary>
internal abstract class Database(string product, Side side) : IAsyncDisposable
{
    protected const string Password = PipelineCommands.Password;

    private int _user;

    public string Product => product;

    public Side Side => side;

    public string Name => side == Side.Source ? "shop" : "copy";

    /// <summary>What precedes a table's name in its topic.</summary>
    public virtual string Namespace => Name;

    public RecordedPort Proxy { get; private set; } = new(FreePort.Next());

    public string User => $"app{_user}";

    public virtual string Url => $"{product}://{User}:{Password}@127.0.0.1:{Proxy.Number}/{Name}";

    /// <summary>The server's data directory.</summary>
    public abstract string Data { get; }

    protected abstract int Port { get; }

    public static Database Of(string product, Side side) => product switch
    {
        "postgresql" => new PostgresDatabase(side),
        "mysql" or "mariadb" => new MySqlDatabase(product, side),
        "mongodb" => new MongoDatabase(side),
        _ => throw new ArgumentException($"{product} is not postgresql, mysql, mariadb or mongodb."),
    };

    public async Task StartAsync()
    {
        await ReplaceServerAsync();
        await Proxy.ForwardAsync(Port);
    }

    /// <summary>Starts a new server with the users and an empty database.</summary>
    public async Task ReplaceServerAsync()
    {
        await RemoveServerAsync();
        await StartServerAsync();
        for (var user = 0; user <= _user; user++)
            await CreateUserAsync(user);
        await EmptyAsync();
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

    public Task ChangeUserAsync() => CreateUserAsync(++_user);

    public abstract Task LockUserAsync(string user);

    public abstract Task KillAsync();

    public abstract Task BootAsync();

    /// <summary>Drops the database and creates it again.</summary>
    public abstract Task EmptyAsync();

    public abstract Task LoseLogAsync();

    /// <summary>Changes to a new primary that has every transaction.</summary>
    public abstract Task FailOverAsync();

    public abstract Task CreateAsync(Table table);

    public abstract Task DropAsync(Table table);

    /// <summary>Makes the changes in one transaction.</summary>
    public abstract Task CommitAsync(params IEnumerable<Change> changes);

    public abstract Task<List<string>> TablesAsync();

    /// <summary>A line for each column, index and constraint. A column's line begins with its name.</summary>
    public abstract Task<List<string>> CatalogAsync(Table table);

    /// <summary>The text of each row's values by column; of all columns unless one is named.</summary>
    public abstract Task<List<Dictionary<string, string?>>> RowsAsync(Table table, string? column = null);

    public abstract Task<Balance> BalanceAsync(Table table);

    /// <summary>The amount in a row of the ledger; null without that row.</summary>
    public abstract Task<long?> LedgerAsync(int row);

    public async ValueTask DisposeAsync()
    {
        await Proxy.DisposeAsync();
        await RemoveServerAsync();
    }

    public override string ToString() => side == Side.Source ? "the source" : "the target";

    protected abstract Task StartServerAsync();

    protected abstract Task RemoveServerAsync();

    protected abstract Task CreateUserAsync(int number);
}
