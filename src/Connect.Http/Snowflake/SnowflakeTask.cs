using System.Diagnostics;
using Millrace.Base;
using Millrace.Client;
using Millrace.Connect.Http.Warehouses;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Http.Snowflake;

/// <summary>
/// Streams records into channels. Transforms may route a partition to any table, so a channel is opened at its first
/// record, and reading starts from the consumer group's offsets.
/// 1. An offset is durable once every channel has committed the rows before it.
/// 2. A record whose version is not above its channel's committed token is already in the table, and is skipped.
/// 3. A table's columns are read again at an interval, for a new field, and before a record is refused.
/// </summary>
internal sealed class SnowflakeTask : ISinkTask
{
    private static readonly TimeSpan DescribeInterval = TimeSpan.FromSeconds(10);
    private readonly SinkContext _context;
    private readonly SnowflakeSettings _settings;
    private readonly SnowflakeApi _api;
    private readonly SnowflakeRows _rows;
    private readonly JsonOutput _line = new();
    private readonly Dictionary<string, string> _names = [];
    private readonly Dictionary<string, SnowflakeTable> _tables = [];
    private readonly Dictionary<(string Table, TopicPartition Partition), Channel> _channels = [];
    private readonly Dictionary<TopicPartition, long> _next = [];
    private Dictionary<TopicPartition, long> _durable = [];
    private (Dictionary<TopicPartition, long> Offsets, List<(Channel Channel, long Token)> Tokens, long At)? _awaited;
    private long _polledAt;

    /// <summary>A replay's records are older than the tokens of the partitions' channels, so it has its own.</summary>
    private string? _replay;

    public SnowflakeTask(SinkContext context, bool isClassic)
    {
        (_context, _settings) = (context, new SnowflakeSettings(context.Config, isClassic));
        (_api, _rows) = (new SnowflakeApi(_settings), new SnowflakeRows(_settings));
    }

    public SinkTargetName TargetOf(string topic, Struct? source) =>
        _settings.TargetOf(topic) with { AppliesTruncates = false };

    public async Task WriteAsync(SinkBatch batch, CancellationToken cancellation)
    {
        _replay ??= batch.IsReplay ? $"_REPLAY_{Guid.NewGuid():N}".ToUpperInvariant() : "";
        var ignoresNull = _context.Config[SnowflakeProperties.BehaviorOnNullValues] == "ignore";
        foreach (var record in batch.Records)
        {
            try
            {
                if (!(record.IsTombstone && ignoresNull))
                    await AddAsync(record, cancellation);
            }
            catch (Exception e) when (Cells.IsRefusal(e))
            {
                await Cells.RejectAsync(batch, record, e);
            }
            _next[record.Partition] = record.Offset + 1;
        }
        foreach (var range in batch.Ranges)
            _next[range.Partition] = range.To;
        await SendAsync(cancellation);
    }

    public async Task<IReadOnlyDictionary<TopicPartition, long>?> FlushAsync(
        bool isFinal, CancellationToken cancellation)
    {
        await (isFinal ? DrainAsync(cancellation) : PollAsync(cancellation));
        foreach (var channel in _channels.Values.Where(_ => isFinal && _replay is { Length: > 0 }))
            await _api.DropAsync(channel.Table, channel.Name, cancellation);
        return _durable;
    }

    /// <summary>Looks only at the topics' own tables, and not at those that a transform routes to.</summary>
    public async Task<Dictionary<TopicPartition, long>> VersionsWithoutOriginAsync(
        IReadOnlyList<TopicPartition> partitions, CancellationToken cancellation)
    {
        var versions = new Dictionary<TopicPartition, long>();
        foreach (var table in partitions.GroupBy(id => _settings.TableOf(id.Topic)))
        {
            var statuses = await _api.StatusAsync(table.Key, table.Select(_settings.ChannelOf), cancellation);
            foreach (var id in table)
            {
                if (Channel.VersionWithoutOrigin(statuses[_settings.ChannelOf(id)]) is { } version)
                    versions[id] = version;
            }
        }
        return versions;
    }

    /// <summary>Drops the partitions' channels, whose tokens would make the tasks skip what they read again.</summary>
    public async Task SetOffsetsAsync(
        IReadOnlyDictionary<TopicPartition, long?> offsets, CancellationToken cancellation)
    {
        var tables = offsets.Keys.ToLookup(id => _settings.TableOf(id.Topic));
        if (_context.Config[SinkProperties.Transforms].Count > 0)
        {
            var schema = _settings.QualifiedSchema;
            tables = (await _api.SqlAsync($"SHOW TERSE TABLES IN SCHEMA {schema}", cancellation) ?? [])
                .SelectMany(row => offsets.Keys.Select(id => (Table: row[1]!, Id: id)))
                    .ToLookup(p => p.Table, p => p.Id);
        }
        foreach (var table in tables)
        {
            foreach (var (channel, _) in await _api.StatusAsync(
                table.Key, table.Select(_settings.ChannelOf), cancellation))
                await _api.DropAsync(table.Key, Uri.EscapeDataString(channel), cancellation);
        }
    }

    public ValueTask DisposeAsync()
    {
        _api.Dispose();
        return ValueTask.CompletedTask;
    }

    private async ValueTask AddAsync(SinkRecord record, CancellationToken cancellation)
    {
        if (!_names.TryGetValue(record.Topic, out var name))
            _names[record.Topic] = name = SnowflakeSettings.Checked(_settings.TableOf(record.Topic));
        var cells = _rows.CellsOf(record);
        if (!_tables.TryGetValue(name, out var table) || Stopwatch.GetElapsedTime(table.DescribedAt) > DescribeInterval
            || cells.Exists(cell => !cell.Value.IsNull && !table.Has(cell.Name)))
            _tables[name] = table = await PrepareAsync(name, cells, record, cancellation);
        if (!_channels.TryGetValue((name, record.Partition), out var channel))
        {
            var partition = record.Partition;
            channel = new Channel(name, _settings.ChannelOf(partition) + _replay, partition.Topic, _context);
            channel.Opened(await _api.OpenAsync(name, channel.Name, cancellation), record.Version);
            _channels[(name, record.Partition)] = channel;
        }
        if (record.Version <= channel.Last)
        {
            _context.Ignored?.Invoke(record, channel.Last);
            return;
        }
        try
        {
            _line.Clear();
            table.Write(cells, _line);
        }
        catch (FieldException)
        {
            _tables[name] = await PrepareAsync(name, cells, record, cancellation);
            if (_tables[name].HasColumnsOf(table) && await WidenAsync(name, table.Widenings(cells), cancellation))
                _tables[name] = await PrepareAsync(name, cells, record, cancellation);
            if (_tables[name].HasColumnsOf(table))
                throw;
            await AddAsync(record, cancellation);
            return;
        }
        Channel.RequireSize(_line);
        await channel.AddAsync(_api, _line, record.Version, cancellation);
    }

    /// <summary>Creates the table, or the columns that the record needs.</summary>
    private async Task<SnowflakeTable> PrepareAsync(
        string name, List<Cell> cells, SinkRecord record, CancellationToken cancellation)
    {
        var (qualified, isInferred) = (_settings.Qualified(name), record.ValueSchema?.IsInferred != false);
        var table = await DescribeAsync();
        if (_settings.IsPipeline && table?.Has(SnowflakeRows.Metadata) == false && await _api.SqlAsync(
            $"DESCRIBE TABLE {_settings.Qualified(_settings.OffsetsTable)}", cancellation) is not null)
            throw new ConnectorException($"table {qualified} is a merged table, which cannot become a list of changes",
                $"give {SnowflakeProperties.Warehouse} again");
        var missing = cells.Where(cell => table?.Has(cell.Name) != true && !(isInferred && cell.Value.IsNull))
            .DistinctBy(cell => cell.Name, StringComparer.OrdinalIgnoreCase)
            .Select(cell => SnowflakeSettings.Quote(SnowflakeSettings.Checked(cell.Name)) + " "
                + (cell.Name == SnowflakeRows.Content ? "VARIANT" : SnowflakeTable.TypeOf(cell.Schema))).ToList();
        if (table is null)
        {
            await _api.SqlAsync($"CREATE TABLE IF NOT EXISTS {qualified} ("
                + string.Join(", ", missing.DefaultIfEmpty($"\"{SnowflakeRows.Metadata}\" VARIANT")) + ")"
                + (_settings.Schematizes ? " ENABLE_SCHEMA_EVOLUTION = TRUE" : "") + " ERROR_LOGGING = TRUE",
                cancellation);
            _context.Log.Info($"created table {qualified.As("table")}");
            _ = await DescribeAsync() ?? throw new ConnectorException($"table {qualified} cannot be created or seen",
                "check snowflake.database.name and snowflake.schema.name, and the role's privileges");

            // Another task may have created it first, from another record.
            return await PrepareAsync(name, cells, record, cancellation);
        }
        foreach (var column in missing)
        {
            await _api.SqlAsync($"ALTER TABLE {qualified} ADD COLUMN IF NOT EXISTS {column}", cancellation);
            _context.Log.Info($"added column {column.As("column")} to table {qualified.As("table")}");
        }
        if (_tables.TryGetValue(name, out var known) && (missing.Count > 0 || !known.HasColumnsOf(table)))
        {
            // A channel may keep the columns that the table had at its opening.
            await DrainAsync(cancellation);
            foreach (var key in _channels.Keys.Where(key => key.Table == name).ToList())
                _channels.Remove(key);
        }
        return missing.Count == 0 ? table : await DescribeAsync() ?? table;

        async Task<SnowflakeTable?> DescribeAsync() =>
            await _api.SqlAsync($"DESCRIBE TABLE {qualified}", cancellation) is { } rows
                ? new SnowflakeTable(rows, _settings) : null;
    }

    /// <summary>Returns false if there is nothing to widen, or the table's schema may not evolve.</summary>
    private async Task<bool> WidenAsync(string name, List<string> clauses, CancellationToken cancellation)
    {
        if (clauses.Count == 0)
            return false;
        var tables = await _api.SqlAsync($"SHOW TABLES IN SCHEMA {_settings.QualifiedSchema}", cancellation,
            columns: ["name", "enable_schema_evolution"]);
        if (tables?.Find(row => row[0] == name) is not [_, "Y"])
            return false;
        foreach (var clause in clauses)
            await _api.SqlAsync($"ALTER TABLE {_settings.Qualified(name)} {clause}", cancellation);
        _context.Log.Info($"widened columns of table {_settings.Qualified(name).As("table")}");
        return true;
    }

    private async Task SendAsync(CancellationToken cancellation)
    {
        foreach (var channel in _channels.Values)
            await channel.SendAsync(_api, cancellation);
    }

    /// <summary>Waits until Snowflake has committed all rows.</summary>
    private async Task DrainAsync(CancellationToken cancellation)
    {
        await SendAsync(cancellation);
        for (_awaited = null, _polledAt = 0; !await PollAsync(cancellation);)
            await Task.Delay(Channel.PollInterval, cancellation);
    }

    /// <summary>Asks whether the awaited rows are committed. Later rows wait for the next round.</summary>
    private async Task<bool> PollAsync(CancellationToken cancellation)
    {
        var (offsets, tokens, at) = _awaited ??=
            (new(_next), [.. _channels.Values.Select(channel => (channel, channel.Last))], Stopwatch.GetTimestamp());
        if (Stopwatch.GetElapsedTime(_polledAt) >= Channel.PollInterval)
        {
            _polledAt = Stopwatch.GetTimestamp();
            foreach (var table in tokens.Where(IsBehind).Select(sent => sent.Channel).GroupBy(channel => channel.Table))
            {
                var statuses = await _api.StatusAsync(table.Key, table.Select(channel => channel.Name), cancellation);
                foreach (var channel in table)
                    channel.Update(statuses[channel.Name]);
            }
        }
        if (tokens.Find(IsBehind).Channel is { } late)
        {
            late.RequireProgress(at);
            return false;
        }
        (_durable, _awaited) = (offsets, null);
        return true;

        static bool IsBehind((Channel Channel, long Token) sent) => sent.Channel.Committed < sent.Token;
    }
}
