using System.Diagnostics;
using System.Text.Json;
using Millrace.Connect.Http.Warehouses;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Json;
using static Millrace.Connect.Http.Snowflake.SnowflakeSettings;

namespace Millrace.Connect.Http.Snowflake;

/// <summary>
/// A pipeline's own two tables: the records that wait for a merge, and one row with its owner and its offsets.
/// 1. A task that starts becomes the owner and deletes all staged records, so an earlier task merges nothing.
/// 2. Only the owner stores offsets, and it does so after the merges, which can be repeated.
/// Every statement commits by itself, so a failure leaves no lock behind.
/// </summary>
internal sealed class Stage(SnowflakeSettings settings, SnowflakeApi api, SinkContext context)
{
    private const string ChannelName = "MILLRACE";
    private readonly string _changes = $"_MILLRACE_CHANGES_{context.Name}";
    private readonly string _owner = $"{Guid.NewGuid():N}";
    private readonly JsonOutput _line = new();
    private readonly List<StagedBatch> _batches = [];
    private Channel? _channel;

    /// <summary>The FROM and WHERE that find a row unless the task is fenced.</summary>
    public string Owned => $"FROM {Offsets} WHERE OWNER = '{_owner}'";

    private string Changes => settings.Qualified(_changes);

    private string Offsets => settings.Qualified(settings.OffsetsTable);

    public StagedBatch Begin(MergedTable table, bool isTruncated = false)
    {
        _batches.Add(new StagedBatch(table, Changes) { IsTruncated = isTruncated });
        return _batches[^1];
    }

    /// <summary>Fences earlier tasks, and returns the offsets by the names of their partitions.</summary>
    public async Task<Dictionary<string, long>> AcquireAsync(CancellationToken cancellation)
    {
        await api.RunAsync($"CREATE TABLE IF NOT EXISTS {Changes} "
            + "(BATCH VARCHAR, PLACE NUMBER(38,0), IS_DELETE BOOLEAN, CELLS ARRAY)", cancellation);
        await api.RunAsync($"CREATE TABLE IF NOT EXISTS {Offsets} (OWNER VARCHAR, OFFSETS VARCHAR)", cancellation);
        await api.RunAsync($"MERGE INTO {Offsets} AS T USING (SELECT '{_owner}' AS OWNER) AS S ON TRUE "
            + "WHEN MATCHED THEN UPDATE SET OWNER = S.OWNER "
            + "WHEN NOT MATCHED THEN INSERT (OWNER, OFFSETS) VALUES (S.OWNER, '{}')", cancellation);
        await ClearAsync(cancellation);
        var stored = await api.RunAsync($"SELECT OFFSETS {Owned}", cancellation) ?? throw Fenced();
        return JsonSerializer.Deserialize<Dictionary<string, long>>(stored) ?? [];
    }

    /// <summary>Stores the offsets of what is merged, and removes that from the stage.</summary>
    /// <param name="last">What is stored, unless the table has been restored.</param>
    public async Task CommitAsync(
        Dictionary<string, long> last, Dictionary<string, long> next, CancellationToken cancellation)
    {
        if (await api.RunAsync($"UPDATE {Offsets} SET OFFSETS = {Literal(JsonSerializer.Serialize(next))} WHERE "
            + $"OWNER = '{_owner}' AND OFFSETS = {Literal(JsonSerializer.Serialize(last))}", cancellation) == "0")
            throw Fenced();
        if (_batches.Count > 0)
            await ClearAsync(cancellation);
    }

    /// <summary>Streams a record, or rejects it.</summary>
    public async Task AddAsync(StagedBatch staged, SinkBatch batch, SinkRecord record, CancellationToken cancellation)
    {
        try
        {
            Encode(staged, record);
        }
        catch (Exception e) when (Cells.IsRefusal(e))
        {
            await Cells.RejectAsync(batch, record, e);
            return;
        }
        if (_channel is null)
        {
            _channel = new Channel(_changes, ChannelName, "", context);
            _channel.Opened(await api.OpenAsync(_changes, ChannelName, cancellation), long.MaxValue);
        }
        await _channel.AddAsync(api, _line, _channel.Last + 1, cancellation);
        staged.Count++;
    }

    /// <summary>Waits until queries see all streamed records, and checks that the owner has them.</summary>
    public async Task AwaitAsync(CancellationToken cancellation)
    {
        if (_channel is not { } channel || channel.Committed >= channel.Last)
            return;
        await channel.SendAsync(api, cancellation);
        for (var since = Stopwatch.GetTimestamp(); channel.Committed < channel.Last;)
        {
            channel.RequireProgress(since);
            await Task.Delay(Channel.PollInterval, cancellation);
            channel.Update((await api.StatusAsync(_changes, [ChannelName], cancellation))[ChannelName]);
        }
        var ids = string.Join(", ", _batches.Select(batch => $"'{batch.Id}'"));
        var count = await api.RunAsync(
            $"SELECT COUNT(*) FROM {Changes} WHERE BATCH IN ({ids}) AND EXISTS (SELECT 1 {Owned})", cancellation);
        if (count != $"{_batches.Sum(batch => batch.Count)}")
            throw new SinkUnavailableException($"table {Changes} lacks streamed rows, or another task has taken over");
    }

    public async Task RequireOwnerAsync(CancellationToken cancellation)
    {
        if (await api.RunAsync($"SELECT COUNT(*) {Owned}", cancellation) == "0")
            throw Fenced();
    }

    public async Task DropAsync(CancellationToken cancellation)
    {
        await api.SqlAsync($"DROP TABLE IF EXISTS {Offsets}", cancellation);
        await api.SqlAsync($"DROP TABLE IF EXISTS {Changes}", cancellation);
    }

    private SinkUnavailableException Fenced() => new($"another task has taken over {Offsets}, or it was restored");

    private async Task ClearAsync(CancellationToken cancellation)
    {
        await api.RunAsync($"DELETE FROM {Changes} WHERE EXISTS (SELECT 1 {Owned})", cancellation);
        _batches.Clear();
    }

    private void Encode(StagedBatch staged, SinkRecord record)
    {
        if (staged.Key is [])
            staged.Key = staged.Table.KeyPlacesOf(record);
        _line.Clear();
        _line.Raw("{\"BATCH\":"u8);
        _line.String(staged.Id);
        _line.Raw(",\"PLACE\":"u8);
        _line.Long(staged.Count);
        _line.Raw(",\"IS_DELETE\":"u8);
        _line.Bool(record.Kind == ChangeKind.Delete);
        _line.Raw(",\"CELLS\":"u8);
        staged.Table.Write(record, staged.Key, _line);
        _line.Raw("}\n"u8);
        Channel.RequireSize(_line);
    }
}
