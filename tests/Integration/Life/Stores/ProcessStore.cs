using Millrace.Integration.Life.Databases;
using Millrace.Integration.Sinks.Stores;

namespace Millrace.Integration.Life.Stores;

/// <summary>A store with a server of its own, which can be killed and restored from a backup.</summary>
internal abstract class ProcessStore<T>(string product, T server) : Store(product)
    where T : StoreTarget
{
    public override string Data => server.Folder;

    protected T Server => server;

    protected override int Port => server.Port;

    public override Task KillAsync() => server.KillAsync();

    public override Task BootAsync() => server.RestartAsync();

    protected override async Task PrepareAsync()
    {
        await BootAsync();
        await EmptyAsync();
    }

    protected override async Task RemoveAsync() => await server.DisposeAsync();
}
