using Millrace.Base;
using Millrace.Broker.Io.Linux;
using Millrace.Broker.Network;
using Millrace.Core.Configs;

namespace Millrace.Broker.Io.Net;

/// <summary>Starts and stops the loops that serve connections, each with its share of the memory budgets.</summary>
internal sealed class NetworkLoops : IDisposable
{
    private const int ReceiveBytes = 256 * 1024;
    private const int MinSendFileBytes = 32 * 1024;

    public NetworkLoops(BrokerSettings settings, Action<Notice> log)
        : this(settings, log, settings[BrokerConfigs.NumNetworkThreads], "loop")
    {
    }

    public NetworkLoops(BrokerSettings settings, Action<Notice> log, int count, string name)
    {
        Loops = [.. Enumerable.Range(0, count).Select(i => new Loop($"{name}-{i}", log, settings.IsPortable))];
        Resources = [.. Loops.Select(loop => new LoopResources(
            loop, ReceiveBytes, settings.IsPortable ? LoopResources.OnHeap : MappedMemory.Allocate,
            new FileLoans(OpenFiles.ToLendPerLoop, MinSendFileBytes))
        {
            Requests = MemoryBudget.Of(settings[BrokerConfigs.QueuedMaxRequestBytes], count),
            Responses = MemoryBudget.Of(settings[BrokerConfigs.QueuedMaxResponseBytes], count),
        })];
    }

    public IReadOnlyList<Loop> Loops { get; }

    /// <summary>What the connections of each loop share, in the order of <see cref="Loops"/>.</summary>
    public IReadOnlyList<LoopResources> Resources { get; }

    public void Dispose()
    {
        foreach (var loop in Loops)
            loop.Dispose();
        foreach (var resources in Resources)
            resources.Dispose();
    }
}
