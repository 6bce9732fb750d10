using Millrace.Connect.Config;
using Millrace.Connect.Runtime;

namespace Millrace.Unit.Connect.Runtime;

/// <summary>Writes of single connectors beside a planned change, on a worker whose connectors cannot start.</summary>
public sealed class CaptureVersionTests
{
    private const string Capture = "shop-source", Reader = "shop", Other = "other";

    private readonly Store _store = new();

    [Theory]
    [InlineData("patch of the capture")]
    [InlineData("patch of a reader")]
    [InlineData("new reader")]
    [InlineData("deleted reader")]
    public async Task ASingleWriteRefusesThePlansThatHaveReadTheEarlierState(string write)
    {
        await using var worker = await WorkerAsync();
        var version = VersionOf(worker);
        _store.Writes.Clear();

        Assert.Null(await (write switch
        {
            "patch of the capture" => worker.PatchAsync(Capture, Setting("a", "1"), []),
            "patch of a reader" => worker.PatchAsync(Reader, Setting("a", "1"), []),
            "new reader" => worker.PutAsync(Other, OfReader(), TargetState.Stopped),
            _ => worker.DeleteAsync(Reader, dropSlot: false),
        }));

        Assert.Equal($"version {version + 1} and 1 connectors", Assert.Single(_store.Writes));
        Assert.True((await worker.ChangeAsync(ChangeAfter(version)))?.IsOutdated);
        Assert.True((await worker.PatchAsync(Capture, Setting("b", "2"), [], version))?.IsOutdated);
        Assert.True((await worker.DeleteAsync(Capture, dropSlot: false, version))?.IsOutdated);
        Assert.Single(_store.Writes);
        Assert.Null(await worker.ChangeAsync(ChangeAfter(version + 1)));
    }

    [Fact]
    public async Task OfTwoReadersThatAreDeletedAtOnceTheSecondMustPlanAgain()
    {
        await using var worker = await WorkerAsync();
        Assert.Null(await worker.PutAsync(Other, OfReader(), TargetState.Stopped));
        var version = VersionOf(worker);

        Assert.Null(await worker.DeleteAsync(Reader, dropSlot: false, version));
        Assert.True((await worker.DeleteAsync(Other, dropSlot: false, version))?.IsOutdated);
    }

    [Fact]
    public async Task ARepairAndAPlainConnectorOutdateNoPlan()
    {
        await using var worker = await WorkerAsync();
        var version = VersionOf(worker);
        var repair = RepairRequest.Encode([new(1, Reader, Tables: null)]);

        Assert.Null(await worker.PatchAsync(Capture, Setting(JournalProperties.Repairs.Name, repair), []));
        Assert.Null(await worker.PutAsync(Other, new Dictionary<string, string>(), TargetState.Stopped));
        Assert.Null(await worker.ChangeAsync(ChangeAfter(version)));
    }

    [Fact]
    public async Task AChangeThatIsSentAgainIsRecognizedAfterAPatch()
    {
        await using var worker = await WorkerAsync();
        var change = ChangeAfter(VersionOf(worker));
        Assert.Null(await worker.ChangeAsync(change));
        Assert.Null(await worker.PatchAsync(Reader, Setting("a", "1"), []));

        Assert.Null(await worker.ChangeAsync(change));
        Assert.Equal(change.Record.Version + 1, VersionOf(worker));
    }

    private static long VersionOf(Connectors worker) => worker.RowsOf(Capture)!.Version;

    private static Dictionary<string, string?> Setting(string key, string value) => new() { [key] = value };

    private static Dictionary<string, string> OfReader() => new() { [CaptureRows.CaptureProperty] = Capture };

    private static CaptureChange ChangeAfter(long version) => new(
        Capture, new StoredCapture(version + 1, Guid.NewGuid(), Readers: ""), [], [new(StepKind.Store, Capture)]);

    private async Task<Connectors> WorkerAsync()
    {
        var plugins = new ConnectorPlugins(new InstalledPlugin(
            "Any", "any", () => throw new ConfigException("connector.class", null, "is not installed")));
        var providers = new ConfigProviders([], given => new ConnectorConfig(given.ToDictionary(), given));
        var worker = new Connectors([], new ConnectorHost(plugins, "", _ => { }), providers, _store);
        Assert.Null(await worker.PutAsync(Capture, JournalProperties.OfNew(Reader), TargetState.Stopped));
        Assert.Null(await worker.PutAsync(Reader, OfReader(), TargetState.Stopped));
        return worker;
    }

    /// <summary>Notes each atomic write.</summary>
    private sealed class Store : IConnectorStore
    {
        public List<string> Writes { get; } = [];

        public Task<Dictionary<string, StoredConnector>> ReadAsync(CancellationToken cancellation) =>
            Task.FromResult(new Dictionary<string, StoredConnector>());

        public Task WriteAsync(string name, StoredConnector connector) => NoteAsync(name);

        public Task WriteAsync(string name, TargetState target) => NoteAsync(name);

        public Task WriteAsync(IReadOnlyDictionary<string, StoredCapture> records,
            IReadOnlyDictionary<string, StoredConnector?> connectors) =>
            NoteAsync($"version {records[Capture].Version} and {connectors.Count} connectors");

        public Task DeleteAsync(string name) => NoteAsync(name);

        private Task NoteAsync(string write)
        {
            Writes.Add(write);
            return Task.CompletedTask;
        }
    }
}
