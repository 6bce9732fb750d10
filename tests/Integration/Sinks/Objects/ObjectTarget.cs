using Millrace.Connect.Config;

namespace Millrace.Integration.Sinks.Objects;

internal sealed class ObjectTarget(ObjectServer server, (string Key, string Value)[] properties)
    : SinkTarget, IReleasedOffsets
{
    public ObjectServer Server => server;

    public override Delivery Delivery => Delivery.AppendOnly;

    public override string OddField => properties.Contains(("format.class", "AvroFormat")) ? "odd" : base.OddField;

    public override IEnumerable<string> WorkerSettings =>
        server is LocalFiles files ? [$"{AllowedDirectories.Setting}={files.Root}"] : [];

    public override Task<Dictionary<string, string>> ConfigureAsync(IReadOnlyList<string> topics) =>
        Task.FromResult(server.Properties.Select(p => (p.Key, p.Value)).Concat(properties)
            .Append(("rotate.schedule.interval.ms", "100")).ToDictionary());

    public override async Task<IReadOnlyList<TargetRow>> ReadAsync(string topic) =>
        LakeReaders.RowsOfEvents(await LakeReaders.ReadAsync(await server.DownloadAsync($"topics/{topic}/")));

    public Task StoreAsync(string connector, string topic, long offset) => server.WriteAsync(
        $"topics/_millrace/{connector}/{topic}+0",
        $$"""{"next":{{offset}},"cuts":[],"objects":[],"resets":0,"nonce":"{{Guid.NewGuid()}}"}""");

    public override ContractRow? Poisoned(ContractRow row) =>
        properties.Contains(("partition.field.name", "name")) ? row with { Name = new string('n', 300) } : null;

    public override Task KillAsync() => server.KillAsync();

    public override Task RestartAsync() => server.BootAsync();

    public override ValueTask DisposeAsync() => server.DisposeAsync();
}
