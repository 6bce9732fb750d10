using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using Millrace.Client.Consuming;
using Millrace.Client.Placing;
using Millrace.Client.Producing;
using Millrace.Client.Routing;
using Millrace.Client.Tables;
using Millrace.Streams.Inputs;

namespace Millrace.Streams.Queries;

/// <summary>
/// The format of the topic that places views on the nodes of a cluster. Each node writes a heartbeat with the status of
/// its views every second. Views need no claims, because a view's writer fences the one before it.
/// </summary>
internal sealed class Nodes : IDisposable
{
    public const string Topic = "millrace-sql-nodes";

    private readonly ConcurrentDictionary<int, List<QueryStatus>> _views = [];
    private readonly RequestRouter _router;
    private readonly TopicLog _log;
    private readonly PlacementTopic _service;

    public Nodes(SqlHost host, RequestRouter router)
    {
        _router = router;
        _log = new TopicLog(router, Topic, host.Time, host.Log) { MayRepeat = true };
        _service = new PlacementTopic(_log, WorkerOf(host.NodeId!.Value), Read, host.Time);
    }

    private Worker Self => _service.Current.Self;

    /// <summary>Writes this node's heartbeat, and reads those before it.</summary>
    /// <param name="views">Null to announce that the node stops.</param>
    public async Task BeatAsync(List<QueryStatus>? views, CancellationToken cancellation)
    {
        if (_service.Current.Beats == 0)
            await _router.CreateTopicAsync(Topic, isCompacted: true, cancellation);
        var key = Encoding.UTF8.GetBytes($"{Self.NodeId}");
        await _service.BeatAsync(new PlainRecord(key, JsonSerializer.SerializeToUtf8Bytes(views)), cancellation);
    }

    public bool Owns(string view) => _service.Current.HasUnclaimed(view);

    public QueryStatus? StatusOf(string id) => _service.Current.Live.Where(node => node.Worker != Self)
        .SelectMany(node => _views[node.Worker.NodeId]).FirstOrDefault(status => status.Id == id);

    public void Dispose() => _log.Dispose();

    /// <summary>The records do not name the process.</summary>
    private static Worker WorkerOf(int node) => new(node, Guid.Empty);

    private IEnumerable<PlacementEvent> Read(ReadRecord record)
    {
        var worker = WorkerOf(int.Parse(record.Key.AsSpan(), null));
        if (JsonSerializer.Deserialize<List<QueryStatus>>(record.Value) is not { } views)
            return [new Left(worker)];
        _views[worker.NodeId] = views;
        return [new Announced(worker) { Runs = views.ConvertAll(view => view.Name) }];
    }
}
