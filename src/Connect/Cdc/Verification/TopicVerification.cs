using System.Text;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Millrace.Connect.Io;
using Millrace.Connect.Verifying;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc.Verification;

/// <summary>
/// Compares a topic with the tables whose records it has, while both are live. Each table is read by one plain scan,
/// without the key or page ranges of snapshots, so that a row which those miss is found. A difference is reported only
/// if a second pass finds it again. Owned by one task.
/// </summary>
internal abstract class TopicVerification(IReadOnlyList<ComparedTable> tables, TopicAccess access, ISourceBlock source)
{
    private const int LeftoversAtOnce = 200_000;

    protected static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly RecordRenderer? _renderer =
        access.Config.ChangesRecords() ? new RecordRenderer(access.Config, source) : null;

    private readonly Envelope _envelope = source.NewEnvelope();
    private readonly JsonOutput _output = new();
    private Comparison? _comparison;

    /// <summary>Called with the table after each row.</summary>
    public Action<ComparedTable> Progress { get; set; } = _ => { };

    /// <inheritdoc cref="CaptureVerification.Stalled"/>
    public Func<string, Task<string?>>? Stalled { get; set; }

    protected bool IsSecondPass => _comparison is { IsRechecking: true };

    /// <summary>Holds the row that is being compared.</summary>
    protected RowChange Change { get; } = new() { Operation = Operation.Read };

    /// <exception cref="TimeoutException">The connector does not catch up.</exception>
    public async Task RunAsync(CancellationToken cancellation)
    {
        using var comparison = new Comparison(PassAsync) { MaxShown = Comparison.MaxNamed };
        _comparison = comparison;
        await PassAsync(cancellation);
        await comparison.SettleAsync(cancellation);
    }

    /// <summary>Whether an error concerns one table's rows or records, so that the others can still be compared.
    /// </summary>
    protected abstract bool IsOfOneTable(Exception error);

    /// <summary>The transactions that are visible now, and a position after all of them.</summary>
    protected abstract Task<(IVisibleTransactions Seen, LogPosition End)> PositionAsync(CancellationToken cancellation);

    /// <summary>Compares each row of a table with the topic, which it reads on as far as it needs.</summary>
    protected abstract Task ScanAsync(
        ComparedTable table, TopicFold topic, TopicRows rows, CancellationToken cancellation);

    /// <summary>Notes a key that differs. The second pass only confirms those of the first.</summary>
    /// <param name="place">Where its record is, if the second pass must find that very record.</param>
    protected void Found(ComparedTable table, ReadOnlySpan<byte> key, string difference, string? place = null)
    {
        var subject = $"{table.Name} {Encoding.UTF8.GetString(key)}";
        _comparison?.Differs(table, place ?? subject, $"{subject} {difference}");
    }

    private async Task PassAsync(CancellationToken cancellation)
    {
        var (start, end) = await PositionAsync(cancellation);
        using var topic = new TopicFold(access, tables[0].Layout.Topic) { Stalled = Stalled };
        using var store = new DigestStore();
        var rows = new TopicRows(access.Config[CaptureProperties.TopicPrefix], tables, start, store);
        await topic.ReadToAsync(end, Timeout, rows.Apply, cancellation);
        rows.IsScanning = true;
        foreach (var table in tables.Where(t => t.Problem is null))
        {
            try
            {
                table.Rows = 0;
                await ScanAsync(table, topic, rows, cancellation);
            }
            catch (Exception e) when (IsOfOneTable(e))
            {
                table.Problem = e.Message;
            }
        }
        if (tables.Any(t => t.Layout.DropsDeletes))
            return;
        var areAllScanned = tables.All(t => t.Problem is null);
        foreach (var leftovers in rows.Leftovers()
            .Where(row => row.Table < 0 ? areAllScanned : tables[row.Table].Problem is null).Chunk(LeftoversAtOnce))
            await ReportLeftoversAsync(topic, leftovers, cancellation);
    }

    /// <summary>The key and the row as records have them; false if a transform drops the row.</summary>
    protected bool TryRender(
        ComparedTable table, TableSchema schema, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> row)
    {
        if (_renderer is null)
        {
            _output.Clear();
            schema.WriteKeyPayload(Change.After, BeforeKind.None, null, _output);
            var keyLength = _output.Length;
            if (schema.HasOwnEnvelope)
                _envelope.Write(schema, Change, Operation.Read, new SourcePosition { Snapshot = "true" }, _output);
            else
                schema.WriteRow(Change.After, BeforeKind.None, null, _output);
            key = _output.Written[..keyLength];
            row = schema.HasOwnEnvelope ? table.Layout.RowOf(_output.Written[keyLength..])
                : _output.Written[keyLength..];
            return true;
        }
        var record = _renderer.OfRow(schema, Change);
        if (record is not null && (record.Topic != table.Layout.Topic || record.Key is null))
            throw RecordLayout.Incomparable(schema, "a row's values decide its topic, or whether it has a key");
        key = record?.Key;
        row = record?.Value is { } value ? table.Layout.RowOf(value) : [];
        return !row.IsEmpty;
    }

    /// <summary>A flattened record does not name its table. Its key does if ByLogicalTableRouter has extended it.
    /// </summary>
    private async Task ReportLeftoversAsync(
        TopicFold topic, TopicState.RowVersion[] leftovers, CancellationToken cancellation)
    {
        var keys = await topic.KeysAtAsync([.. leftovers.Select(row => (row.Partition, row.Offset))], cancellation);
        foreach (var row in leftovers)
        {
            var key = ChangeEvent.PayloadOf(topic.Comparable(keys.GetValueOrDefault((row.Partition, row.Offset))));
            var text = Encoding.UTF8.GetString(key);
            var table = row.Table >= 0 ? tables[row.Table]
                : tables.FirstOrDefault(t => text.Contains($"\"{t.Schema.Topic}\"", StringComparison.Ordinal))
                    ?? tables.First(t => t.IsRequested);
            Found(table, key, "is in the topic and not in the table", $"{row.Partition}@{row.Offset}");
        }
    }
}
