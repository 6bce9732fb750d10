using Millrace.Integration.Commands;
using Millrace.Integration.Life.Databases;
using Millrace.Integration.Life.Stores;
using Millrace.Integration.Pairs.Choices;
using Millrace.Integration.Pairs.Rules;
using Millrace.Integration.Pipelines;
using Millrace.Shared;

namespace Millrace.Integration.Pairs;

/// <summary>A command's exit code, and all that it has printed.</summary>
internal sealed record CommandResult(int Code, string Text);

/// <summary>
/// A Millrace server and the databases, which one seed after another uses, because starting them costs more than a
/// seed. Each database starts when it is first needed.
/// </summary>
internal sealed class Workbench(SharedServers shared) : IAsyncDisposable
{
    private readonly DirectoryInfo _keys = Directory.CreateTempSubdirectory("keys-");
    private readonly Dictionary<string, Store> _stores = [];
    private MillraceServer? _server;

    /// <summary>Whether MILLRACE_PROGRAM is of another checkout, whose commands the tests' process lacks.</summary>
    public static bool IsOtherProgram { get; } =
        !MillraceServer.Program.StartsWith(Checkout.File("src"), StringComparison.Ordinal);

    public MillraceServer Server => _server ?? throw new InvalidOperationException("not started");

    public string KeyFile => Path.Combine(_keys.FullName, "key");

    /// <summary>False for release 0.6.0, which has only its own defaults.</summary>
    public bool HasChoiceOfDefaults { get; private set; }

    public async Task StartAsync()
    {
        if (_server is not null)
            return;
        await File.WriteAllTextAsync(KeyFile, Pseudonyms.Key);
        string[] settings =
        [
            "config.providers=file", $"config.providers.file.param.allowed.paths={_keys.FullName}",
            "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
        ];
        _server = await MillraceServer.Start([.. settings.SelectMany(setting => new[] { "--set", setting })]);
        HasChoiceOfDefaults = !IsOtherProgram || !(await ChildProcess.Run("", MillraceServer.Program, "--version"))
            .StartsWith("millrace 0.6.", StringComparison.Ordinal);
    }

    public async Task<Database> EmptySourceAsync(string product) =>
        (Database)await EmptyAsync(Database.Of(product, Side.Source));

    public Task<Store> EmptyTargetAsync(string product) => EmptyAsync(
        Products.IsRelational(product) ? Database.Of(product, Side.Target) : TargetStores.Of(product, shared));

    public async Task<CommandResult> RunAsync(params IEnumerable<string> arguments)
    {
        string[] words = [.. arguments, "--http", Server.Http];
        var (code, output, errors) = IsOtherProgram
            ? await PipelineCommands.RunProcessAsync(MillraceServer.Run(words))
            : await InProcess.Try("", words);
        return new CommandResult(code, errors + output);
    }

    /// <summary>Ends all servers, in which a seed that has failed may have left its pipeline.</summary>
    public async Task ResetAsync()
    {
        if (_server is not null)
            await _server.DisposeAsync();
        _server = null;
        foreach (var store in _stores.Values)
            await store.DisposeAsync();
        _stores.Clear();
    }

    public async ValueTask DisposeAsync()
    {
        await ResetAsync();
        _keys.Delete(recursive: true);
    }

    /// <summary>A receiver cannot be emptied, and a place in a shared server costs nothing, so those are new.</summary>
    private async Task<Store> EmptyAsync(Store fresh)
    {
        var role = $"{fresh.Side} {fresh.Product}";
        if (_stores.TryGetValue(role, out var used))
        {
            if (used is not WebhookStore && !TargetStores.IsShared(used.Product))
            {
                await used.EmptyAsync();
                return used;
            }
            await used.DisposeAsync();
        }
        _stores[role] = fresh;
        await fresh.StartAsync();
        return fresh;
    }
}
