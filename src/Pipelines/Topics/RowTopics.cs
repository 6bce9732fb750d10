using System.Text;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Producing;
using Millrace.Client.Routing;
using Millrace.Connect;
using Millrace.Connect.Cdc;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Sources;
using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Pipelines.Topics.Formats;
using Millrace.Protocol;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using TopicCreator = Millrace.Connect.Sources.Io.Topics;

namespace Millrace.Pipelines.Topics;

/// <summary>
/// Writes the topics of a capture with millrace.topics.events, or a stream's own. Owned by one task. Invariants:
/// 1. A table's topic has only the events and tombstones of its rows. A copy deletes the rows of a truncate.
/// 2. All events of a key are in one partition, and those without a key are in the first.
/// </summary>
internal sealed class RowTopics(TargetContext context, TopicsOutput output, RequestRouter router, TopicRoutes routes)
{
    private const string OtherTopicFinding = "topic_of_other_table";

    private static readonly byte[] FillerPrefix =
        TableSchema.SchemaPrefix(Schema.Struct("Key", null, new Field(DecodedEvent.FillerField, Schema.String)));

    private static readonly KeyValuePair<string, byte[]?>[] TransactionHeaders =
        [new(TransactionTopic.KeptTopicsHeader, "true"u8.ToArray())];

    private readonly string _transactions = new TopicNaming(context.Capture).Transaction;
    private readonly LargeEvents _large = new(router, context);
    private readonly RowCounts _counts = new();
    private readonly TopicCreator _creator = new(router, context.Capture, context.Log)
    {
        Partitions = context.Capture[JournalProperties.Partitions],
    };

    /// <summary>The tables of which a row was too large since the last copy began.</summary>
    private readonly HashSet<string> _withOmissions = [];
    private readonly Dictionary<string, bool> _isCompacted = [];
    private (string Journaled, string Written) _lastOther = ("", "");
    private volatile bool _awaitsCopy = routes.ByTable.Values.Any(route => route.IsOutdated);

    public EventFormat Format { get; } = FormatOf(context.Capture);

    public string MigrationsTopic { get; } = new TopicNaming(context.Capture).Migrations;

    public TopicRoutes Routes => routes;

    /// <summary>Whether a followed table's topic is outdated. Thread-safe.</summary>
    public bool AwaitsCopy => _awaitsCopy;

    /// <summary>Returns the table with the topic that it has, which may not be that of its name.</summary>
    public JournalTable Routed(JournalTable table) =>
        table with { Topic = routes.Find(table.FullName)?.Topic ?? routes.NameOf(table.Topic) };

    /// <summary>Returns those of all followed tables that have no topic yet, or an outdated one.</summary>
    public async Task<List<string>> FindOutdatedAsync(
        IReadOnlyList<JournalTable> followed, CancellationToken cancellation)
    {
        var hasAnnounced = routes.ByTable.Values.Any(route => route.AnnouncedIn is not null);
        var migrationsId = hasAnnounced ? await MigrationsIdAsync(cancellation) : null;
        foreach (var table in followed)
        {
            if (routes.Find(table.FullName) is not { IsOutdated: false } route
                || !route.Announced.Any(column => column.IsMissedByName))
                continue;

            // Since the announcement, a sink or --resend-rows may have come, or its topic may have been deleted.
            var isAnnouncementLost = route.AnnouncedIn is { } id && id != migrationsId;
            if (NeedsRows(route) || isAnnouncementLost)
                Outdate(table, CopyReasons.Republished);
        }
        var outdated = followed.Select(table => table.FullName)
            .Where(table => routes.Find(table) is null or { IsOutdated: true }).ToList();
        _awaitsCopy = outdated.Count > 0;
        return outdated;
    }

    /// <summary>Creates the topics of a copy's tables, also of those without rows.</summary>
    public async Task PrepareAsync(CopyOrder order, CancellationToken cancellation)
    {
        _withOmissions.Clear();
        foreach (var table in order.Dropped)
        {
            if (routes.Remove(table.FullName) is { } left)
                context.Found(LeftReaders.OfMissingTable(table.FullName, left.Topic));
        }
        await CreateMigrationsTopicAsync(cancellation);
        await CreateAsync(
            [.. order.Tables.Select(it => (it.Table.Names, it is { Key.Count: > 0 } or { Row: null }))], cancellation);
        foreach (var described in order.Tables)
            routes.NoteColumns(described.Table.Names, (described.Row?.Fields ?? []).Select(it => it.Name));
    }

    /// <summary>Takes note of a finished copy.</summary>
    public void Restore(CopyOrder order)
    {
        foreach (var described in order.Tables)
        {
            var table = described.Table.Names;
            var isWhole = described.Creation is { MayMissChanges: false } && !order.Of(table.FullName).KeepsExtraRows
                && !_withOmissions.Contains(table.FullName);
            var copied = routes.Assign(table).OutdatedBy(null) with
            {
                Dropped = [],
                HasNewKeys = false,
                Announced = [],
                AnnouncedIn = null,
            };
            routes.Set(table.FullName, copied with { Origins = isWhole ? [] : null, HasAllKeys = isWhole });
        }
        _awaitsCopy = order.Current.Any(table => routes.Find(table)?.IsOutdated == true);
    }

    public async ValueTask WriteAsync(ChangeEntry change, CancellationToken cancellation)
    {
        if (change.Table is not { } table)
            await WriteOtherAsync(change, cancellation);
        else if (change.Migration is { } migration)
            await MigrateAsync(change, table, migration, cancellation);
        else if (PlainEvent.OperationOf(change.Record.ValueBytes.Own.Span) == 't')
            await TruncateAsync(change, table, cancellation);
        else
            await WriteRowAsync(change, table, cancellation);
    }

    /// <summary>Returns false for a record that is too large for its topic, and reports that.</summary>
    public async ValueTask<bool> TryWriteAsync(ChangeEntry change, SourceRecord encoded, CancellationToken cancellation)
    {
        if (encoded.Size > LargeEvents.CheckedFrom && await _large.OmitsAsync(change, encoded, cancellation))
            return false;
        if (change.Table is { } table)
            output.Writer.NoteTable(encoded.Topic, table);
        await output.WriteAsync(encoded, cancellation);
        return true;
    }

    /// <summary>The result is valid until the next use of <see cref="Format"/>.</summary>
    public ArraySegment<byte> NewFillerKey(string topic) =>
        Format.Encode(topic, new ReadRecord(0, 0, default, null, null, []) { KeyBytes = NewFillerKey() }).Key;

    public async ValueTask<bool> IsCompactedAsync(string topic, CancellationToken cancellation)
    {
        if (_isCompacted.TryGetValue(topic, out var isCompacted))
            return isCompacted;
        var policy = await router.SettingAsync(topic, "cleanup.policy", cancellation);
        return _isCompacted[topic] = policy?.Contains("compact", StringComparison.Ordinal) != false;
    }

    /// <exception cref="ConnectorException">The journal's events lack their schemas.</exception>
    public static EventFormat FormatOf(ConnectorConfig capture)
    {
        if (capture.ConverterSettings() is not { KeySchemas: true, ValueSchemas: true })
            throw new ConnectorException($"{JournalProperties.Events.Name} cannot be combined with transforms or "
                + "other converters", $"remove those from connector {capture.Name}");
        return JournalProperties.EventsOf(capture.Given) switch
        {
            "json" => new JsonFormat(),
            "cloudevents" => new CloudEventsFormat(),
            "debezium" or null => new DebeziumFormat(),
            { } converter => new RegistryFormat(converter, ConverterConfig.OwnRegistryOf(capture)),
        };
    }

    private static RecordBytes NewFillerKey() =>
        new(Encoding.UTF8.GetBytes($"{{\"{DecodedEvent.FillerField}\":\"{Guid.NewGuid()}\"}}}}"), FillerPrefix);

    private ValueTask WriteOtherAsync(ChangeEntry change, CancellationToken cancellation)
    {
        if (change.Topic != _lastOther.Journaled)
            _lastOther = (change.Topic, routes.NameOf(change.Topic));
        var topic = _lastOther.Written;
        var encoded = topic != _transactions ? Format.EncodeOther(topic, change.Record)
            : Format.EncodeOther(topic, _counts.OfBoundary(change.Record)) with { Headers = TransactionHeaders };
        return output.WriteAsync(encoded, cancellation);
    }

    private async ValueTask WriteRowAsync(ChangeEntry change, JournalTable table, CancellationToken cancellation)
    {
        var record = _counts.OfRow(table, change.Record);
        var hasKey = !record.KeyBytes.IsNull;
        if (!hasKey && record.ValueBytes.IsNull)
            return; // A tombstone without a key removes nothing.
        var route = await RouteAsync(table, hasKey, cancellation);
        var lacksValues = record.Header(ChangeReader.UnchangedHeader) is not null;
        if (lacksValues && PlainEvent.OperationOf(record.ValueBytes.Own.Span) == 'c')
            Outdate(table, CopyReasons.MissingValue.Because("a row has got a new key without its large values"));
        if (!hasKey && await IsCompactedAsync(route.Topic, cancellation))
            record = record with { KeyBytes = NewFillerKey() };
        var encoded = Format.Encode(route.Topic, record);
        var partition = hasKey ? Murmur2.PartitionOf(Format.PlainKey, route.Partitions) : 0;
        if (await TryWriteAsync(change, encoded with { Partition = partition }, cancellation))
            return;
        _withOmissions.Add(table.FullName);
        routes.ForgetOrigins([table.FullName]);
        await AnnounceAsync(MigrationRecords.Of(MigrationRecords.Omitted, change, route.Topic), cancellation);
    }

    private async Task MigrateAsync(
        ChangeEntry change, JournalTable table, Migration migration, CancellationToken cancellation)
    {
        _counts.Skip(table, change.Record);
        if (migration.IsDeparture)
            return;
        if (migration is { After: null } or { RenamesTable: true })
            context.Withdraw(it => it.Name == OtherTopicFinding && it.Table == migration.Before?.FullName);
        var isNew = migration is { Before: null, MayMissChanges: false } && routes.Find(table.FullName) is null;
        routes.Follow(migration);
        if (routes.Find(table.FullName) is { IsOutdated: true })
            _awaitsCopy = true;
        var route = migration.After is { } after ? await RouteAsync(table, after.Key.Count > 0, cancellation)
            : routes.Remove(table.FullName);
        if (isNew)
            routes.Set(table.FullName, routes.Assign(table) with { Origins = [], HasAllKeys = true });
        if (migration.After is not null)
            routes.NoteColumns(table, migration.After.Columns.Select(column => column.Name));
        if (migration.RenamesTable && route is not null)
            await WarnOfOtherTopicAsync(table, route, cancellation);
        var added = MigrationRecords.AddedBy(migration, Format.RowSchemaOf(change.Record));
        var leavesRows = routes.LeavesRows && CheapestStep.IsAnnounced(migration)
            && migration.Changes.HasAny(Alterations.FillColumn | Alterations.RenameColumn);
        if (leavesRows && routes.Find(table.FullName) is { IsOutdated: false } kept)
            await LeaveRowsAsync(table, kept, hasValues: added is not null, cancellation);
        await AnnounceAsync(MigrationRecords.Of(migration, added, change, route?.Topic), cancellation);
    }

    private async Task LeaveRowsAsync(
        JournalTable table, TopicRoute route, bool hasValues, CancellationToken cancellation)
    {
        if (!hasValues || NeedsRows(route))
        {
            Outdate(table, CopyReasons.Republished);
            return;
        }

        // A compacted topic keeps the old rows for ever, and only the migration has their new values.
        await CreateMigrationsTopicAsync(cancellation);
        await _creator.KeepAllRecordsAsync(MigrationsTopic, cancellation);
        routes.Set(
            table.FullName, route with { AnnouncedIn = route.AnnouncedIn ?? await MigrationsIdAsync(cancellation) });
        context.Noted($"the old rows of {table.FullName} are not sent again: {MigrationsTopic} has their new columns");
    }

    private Task CreateMigrationsTopicAsync(CancellationToken cancellation) =>
        new TopicCreator(router, context.Capture, context.Log) { Partitions = 1 }
            .EnsureAsync([MigrationsTopic], cancellation);

    /// <summary>Returns null if the topic does not exist.</summary>
    private async Task<string?> MigrationsIdAsync(CancellationToken cancellation)
    {
        var topic = (await router.MetadataAsync([MigrationsTopic], cancellation)).Topics[0];
        if (topic.ErrorCode == ErrorCode.UnknownTopicOrPartition)
            return null;
        ClusterException.Check(topic.ErrorCode, MigrationsTopic);
        return topic.Identity;
    }

    /// <summary>A plain sink reads no migrations, so its table would lack the values without the rows.</summary>
    private bool NeedsRows(TopicRoute route) => !routes.LeavesRows || context.HasPlainSink(route.Topic);

    /// <summary>The rows to delete are known only from the topic, which lacks the open transaction so far.</summary>
    private async Task TruncateAsync(ChangeEntry change, JournalTable table, CancellationToken cancellation)
    {
        _counts.Skip(table, change.Record);
        var route = await RouteAsync(table, !change.Record.KeyBytes.IsNull, cancellation);
        Outdate(table, CopyReasons.TruncatedTopic);
        await AnnounceAsync(MigrationRecords.Of(MigrationRecords.Truncate, change, route.Topic), cancellation);
    }

    private void Outdate(JournalTable table, CopyReason reason)
    {
        var route = routes.Assign(table).OutdatedBy(reason);
        routes.Set(table.FullName, route with { HasAllKeys = route.HasAllKeys && reason.KeepsRows });
        _awaitsCopy = true;
    }

    private ValueTask AnnounceAsync(byte[] value, CancellationToken cancellation) =>
        output.WriteAsync(new SourceRecord(MigrationsTopic, default, value) { Partition = 0 }, cancellation);

    private async ValueTask<TopicRoute> RouteAsync(JournalTable table, bool hasKey, CancellationToken cancellation)
    {
        if (routes.Find(table.FullName) is { } route && _creator.IsKnown(route.Topic))
            return route;
        await CreateAsync([(table, hasKey)], cancellation);
        return routes.Assign(table);
    }

    private async Task CreateAsync(List<(JournalTable Table, bool HasKey)> tables, CancellationToken cancellation)
    {
        var hasKeys = tables.ToDictionary(it => routes.Assign(it.Table).Topic, it => it.HasKey);
        var existing = await PartitionsAsync([.. hasKeys.Keys], cancellation);
        foreach (var (table, _) in tables)
            _creator.NoteTable(routes.Assign(table).Topic, table);
        await _creator.EnsureAsync(hasKeys.Keys, cancellation, topic => hasKeys[topic]);
        foreach (var (table, _) in tables)
        {
            var route = routes.Assign(table);
            if (!existing.TryGetValue(route.Topic, out var partitions))
            {
                routes.Set(table.FullName, route with { Partitions = context.Capture[JournalProperties.Partitions] });
                routes.ForgetOrigins([table.FullName]);
            }
            else if (route.Partitions == 0)
            {
                routes.Set(table.FullName, route with { Partitions = partitions });
                Outdate(table, CopyReasons.ReusedTopic);
            }
            await WarnOfOtherTopicAsync(table, route, cancellation);
        }
    }

    /// <summary>Counts the partitions of those topics that exist.</summary>
    private async Task<Dictionary<string, int>> PartitionsAsync(List<string> topics, CancellationToken cancellation) =>
        topics.Count == 0 ? [] : (await router.MetadataAsync(topics, cancellation)).Topics
            .Where(it => it.Partitions.Count > 0).ToDictionary(it => it.Name!, it => it.Partitions.Count);

    /// <summary>A table has taken another's name, and the readers of that name's topic may expect its rows.</summary>
    private async Task WarnOfOtherTopicAsync(JournalTable table, TopicRoute route, CancellationToken cancellation)
    {
        var usual = routes.NameOf(table.Topic);
        if (route.Topic == usual || (await PartitionsAsync([usual], cancellation)).Count == 0)
            return;
        context.Found(new Finding(OtherTopicFinding,
            $"the changes of {table.FullName} are in topic {route.Topic}. Topic {usual} is that of an earlier "
            + "table of this name", $"let the readers of {table.FullName} subscribe to {route.Topic}")
        { Severity = Severity.Hint, Table = table.FullName, IsOnlyOfTopic = true });
    }
}
