using Millrace.Integration.Pipelines;

namespace Millrace.Integration.Life.Databases;

/// <summary>The ledger's entry for a table, and the table's real sum, in one snapshot.</summary>
internal sealed record Balance(long Recorded, long Sum);

/// <summary>A database in a server of its own, where the pipeline's user has only the documented rights.</summary>
internal abstract class Database(string product, Side side) : Store(product, side)
{
    protected const string Password = PipelineCommands.Password;

    private int _user;

    public string Name => Side == Side.Source ? "shop" : "copy";

    /// <summary>What precedes a table's name in its topic.</summary>
    public virtual string Namespace => Name;

    public string User => $"app{_user}";

    public override string Url => $"{Product}://{User}:{Password}@127.0.0.1:{Proxy.Number}/{Name}";

    public static Database Of(string product, Side side) => product switch
    {
        "postgresql" => new PostgresDatabase(side),
        "mysql" or "mariadb" => new MySqlDatabase(product, side),
        "mongodb" => new MongoDatabase(side),
        _ => throw new ArgumentException($"{product} is not postgresql, mysql, mariadb or mongodb."),
    };

    /// <summary>Starts a new server with the users and an empty database.</summary>
    public async Task ReplaceServerAsync()
    {
        await RemoveAsync();
        await StartServerAsync();
        for (var user = 0; user <= _user; user++)
            await CreateUserAsync(user);
        await EmptyAsync();
    }

    public Task ChangeUserAsync() => CreateUserAsync(++_user);

    public abstract Task LockUserAsync(string user);

    public abstract Task LoseLogAsync();

    /// <summary>Changes to a new primary that has every transaction.</summary>
    public abstract Task FailOverAsync();

    public abstract Task CreateAsync(Table table);

    /// <summary>A line for each column, index and constraint. A column's line begins with its name.</summary>
    public abstract Task<List<string>> CatalogAsync(Table table);

    public abstract Task<Balance> BalanceAsync(Table table);

    protected override Task PrepareAsync() => ReplaceServerAsync();

    protected abstract Task StartServerAsync();

    protected abstract Task CreateUserAsync(int number);
}
