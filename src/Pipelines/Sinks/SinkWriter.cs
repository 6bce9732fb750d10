using System.Diagnostics;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Sinks;

/// <summary>
/// Runs a sink's task for a pipeline. Each table is partition 0 of its topic. A task's partitions are fixed, so a new
/// table opens a new task. Owned by one task.
/// </summary>
/// <param name="limitOf">The offset that no record of a topic has reached.</param>
internal sealed class SinkWriter(ISink sink, TargetContext context, Func<string, long> limitOf) : IAsyncDisposable
{
    /// <summary>A partition whose offset is written only once, so that it stays absent after a loss.</summary>
    private static readonly TopicPartition Mark = new("millrace-pipeline", 0);
    private static readonly TimeSpan MaxCallTime = TimeSpan.FromMinutes(10);

    private readonly Dictionary<TopicPartition, long> _written = new() { [Mark] = 0 };
    private readonly Dictionary<string, JournalTable> _tables = [];
    private readonly ChangedFields? _fields = sink.IsKeyed(context.Config)
        && !context.Config.Given.ContainsKey(PipelineSettings.DocumentsProperty)
        && !MigrationProperties.AreProvided(context.Capture.Given) ? new(sink, ContextOf(context), null) : null;
    private readonly Dictionary<TopicPartition, long> _durable = [];
    private ISinkTask? _task;
    private RequestRouter? _router;
    private DeadLetterWriter? _letters;
    private long _busySince;
    private int _slowCalls;

    /// <summary>The offsets that the target had when the task was opened.</summary>
    public IReadOnlyDictionary<TopicPartition, long> Stored { get; private set; } =
        new Dictionary<TopicPartition, long>();

    /// <summary>Whether loads and migrations have given a topic's table every column of its records.</summary>
    public Func<string, bool> HasGotAllColumns { get; init; } = _ => false;

    public bool HasMark => Stored.ContainsKey(Mark);

    /// <summary>Whether rows become durable later than they are written.</summary>
    public bool Buffers { get; private set; }

    public ISinkTask Current => _task ?? throw new InvalidOperationException("The target is not claimed.");

    public ISinkTables? Tables { get; private set; }

    /// <summary>Whether the sink may be committing or truncating, which takes long and has its own timeouts.</summary>
    public bool IsInSlowCall => Volatile.Read(ref _slowCalls) > 0
        && Stopwatch.GetElapsedTime(Volatile.Read(ref _busySince)) < MaxCallTime;

    public static SinkContext ContextOf(TargetContext target) => new(target.Config, 0, [], target.Log)
    {
        Found = target.Found,
        Resolved = old => target.Withdraw(it => it.Id == old.Id),
        Cluster = target.Config.Cluster(target.BootstrapServers, $"connector-{target.Config.Name}"),
        WorkerBootstrapServers = target.BootstrapServers,
    };

    public static IEnumerable<TopicPartition> PartitionsOf(IEnumerable<string> topics) =>
        topics.Select(topic => new TopicPartition(topic, 0)).Append(Mark);

    /// <summary>Whether a change of offsets comes from a pipeline's deletion, and not from one table's drop.</summary>
    public static bool EndsPipeline(IReadOnlyDictionary<TopicPartition, long?> offsets) => offsets.ContainsKey(Mark);

    public bool Has(string topic) => _written.ContainsKey(new TopicPartition(topic, 0));

    public bool IsDurable(string topic, long end) => !Buffers || _durable.GetValueOrDefault(new(topic, 0)) >= end;

    /// <summary>Opens a task that also has these topics. What the last task has not flushed is lost.</summary>
    public async Task OpenAsync(IEnumerable<string> topics, CancellationToken cancellation)
    {
        if (Interlocked.Exchange(ref _task, null) is { } last)
            await last.DisposeAsync();
        foreach (var partition in PartitionsOf(topics))
            _written.TryAdd(partition, 0);
        var ofTask = ContextOf(context) with
        {
            Partitions = [.. _written.Keys],
            Ignored = CheckIgnored,
            Advanced = NoteProgress,
            BeforeNewColumn = CheckNewColumn,
        };
        _task = await sink.OpenAsync(ofTask, cancellation);
        Tables = (_task as ITableSinkTask)?.Tables;
        var hadMark = HasMark;
        Stored = (await _task.StoredOffsetsAsync(cancellation)).ToDictionary();
        if (hadMark && _written.Any(end => Stored.GetValueOrDefault(end.Key) < end.Value))
            throw Lost();
        foreach (var (partition, offset) in Stored)
            _written[partition] = _durable[partition] = offset;
        await FlushAsync(isFinal: false, cancellation);
    }

    /// <summary>Writes the mark. <see cref="HasMark"/> then says whether the target stores offsets.</summary>
    public async Task MarkAsync(CancellationToken cancellation)
    {
        await WriteAsync([new SinkItem(Mark, 1)], cancellation);
        await FlushAsync(isFinal: true, cancellation);
        await OpenAsync([], cancellation);
    }

    public async Task RequireOffsetsAsync(CancellationToken cancellation)
    {
        if (HasMark && !await Current.HasOffsetsAsync(cancellation))
            throw Lost();
    }

    /// <summary>Writes one table's items, apart from those that the target had when the task was opened.</summary>
    public Task WriteAsync(JournalTable table, SinkItem[] items, CancellationToken cancellation)
    {
        _tables[table.Topic] = table;
        var stored = Stored.GetValueOrDefault(new TopicPartition(table.Topic, 0));
        return WriteAsync(items[0].To > stored ? items : Array.FindAll(items, item => item.To > stored), cancellation);
    }

    public Task FlushAsync(bool isFinal, CancellationToken cancellation) => RunAsync(Buffers, async () =>
    {
        if (await Current.FlushAsync(isFinal, cancellation) is not { } flushed)
            return;
        Buffers = true;
        foreach (var (partition, offset) in flushed)
            _durable[partition] = offset;
    }, cancellation);

    /// <summary>Stores the offsets at which topics continue, unless the target has them.</summary>
    public Task SkipAsync(IEnumerable<(string Topic, long To)> ends, CancellationToken cancellation)
    {
        var items = ends.Select(end => new SinkItem(new TopicPartition(end.Topic, 0), end.To));
        return WriteAsync([.. items.Where(item => item.To > Stored.GetValueOrDefault(item.Partition))], cancellation);
    }

    /// <summary>Says that the next task may lack the offset of a topic, whose table is replaced or dropped.</summary>
    public void Forget(string topic) => _written[new TopicPartition(topic, 0)] = 0;

    /// <summary>Runs a call of the sink. Any thread may do so.</summary>
    /// <param name="isSlow">See <see cref="IsInSlowCall"/>.</param>
    public async Task RunAsync(bool isSlow, Func<Task> call, CancellationToken cancellation)
    {
        NoteProgress();
        Interlocked.Add(ref _slowCalls, isSlow ? 1 : 0);
        try
        {
            await call().WaitAsync(cancellation);
        }
        finally
        {
            Interlocked.Add(ref _slowCalls, isSlow ? -1 : 0);
        }
    }

    /// <summary>Gives a slow call its full time again.</summary>
    public void NoteProgress() => Volatile.Write(ref _busySince, Stopwatch.GetTimestamp());

    /// <exception cref="TableRefusedException">The sink tolerates no errors.</exception>
    public Task RejectAsync(JournalTable table, IReadOnlyList<RecordFailure> failures, CancellationToken cancellation)
    {
        if (!context.Config.ToleratesErrors)
            throw RefusalOf(table, failures[0]);
        _router ??= new RequestRouter(ContextOf(context).Cluster);
        _letters ??= new DeadLetterWriter(_router, context.Config, 0, context.Log);
        return _letters.RejectAsync(failures, cancellation);
    }

    public TableRefusedException RefusalOf(JournalTable table, RecordFailure failure) => TableRecords.Refusal(
        table, failure, keepsHistory: !sink.IsKeyed(context.Config), isDocument: context.Source?.HasDocuments == true);

    public async ValueTask DisposeAsync()
    {
        _letters?.Dispose();
        _router?.Dispose();
        if (_task is { } task)
            await Closing.WithoutWaitAsync(() => task.DisposeAsync().AsTask());
    }

    private static SinkUnavailableException Lost() => new("the target has lost rows that the pipeline has written");

    private async Task WriteAsync(SinkItem[] items, CancellationToken cancellation)
    {
        var config = context.Config;
        var delivery = new Delivery(Current, config[SinkProperties.ConnectorClass], _written,
            failures => RejectAsync(_tables[failures[0].Partition.Topic], failures, cancellation))
        {
            Check = batch => _fields?.CheckAsync(batch, cancellation) ?? Task.CompletedTask,
            CheckConflicts = (batch, _) =>
            {
                foreach (var (record, version) in batch.Conflicts)
                    CheckIgnored(record, version);
                return Task.CompletedTask;
            },
            Tolerates = config.ToleratesErrors,
        };
        var isSlow = Buffers || Array.Exists(items, item => item.Record?.Kind == ChangeKind.Truncate);
        var size = config[SinkProperties.BatchSize];
        for (var at = 0; at < items.Length; at += size)
        {
            var batch = new ArraySegment<SinkItem>(items, at, Math.Min(size, items.Length - at));
            await RunAsync(isSlow, () => delivery.WriteAsync(batch, cancellation), cancellation);
        }
    }

    private void CheckNewColumn(SinkRecord record)
    {
        if (!MigrationProperties.AreProvided(context.Capture.Given) || !HasGotAllColumns(record.Partition.Topic))
            return;
        var table = _tables[record.Partition.Topic].FullName;
        throw TableRefusedException.CopyFirst(table, CopyReasons.MissingColumn);
    }

    /// <summary>A higher version is harmless only if it is that of a later change, which is read again.</summary>
    private void CheckIgnored(SinkRecord record, long version)
    {
        if (version < limitOf(record.Partition.Topic))
            return;
        var table = _tables[record.Partition.Topic].FullName;
        throw new TableRefusedException(table, $"the target ignores a row of table {table}, because it has version "
            + $"{version} there. Another program has written it, or the pipeline's data is from the past");
    }
}
