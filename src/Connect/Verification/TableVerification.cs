using System.Text;
using Confluent.Kafka;
using Millrace.Connect.Changes;
using Millrace.Connect.Converters;
using Millrace.Connect.Postgres;
using Millrace.Connect.Snapshots;
using Millrace.Connect.Snapshots.Io;
using Millrace.Connect.Verification.Io;

namespace Millrace.Connect.Verification;

/// <summary>
/// Compares a table with its topic while both are live. Each chunk of the table is compared with what the topic says of
/// the transactions that the chunk's query saw, no more and no less. Owned by one task.
/// </summary>
internal sealed class TableVerification(
    string table, ChunkReader reader, Func<TableSchema, TopicFold> open, Action<string>? differs,
    Action<string, long>? compared)
{
    private const int Attempts = 3;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private readonly Row _row = new();
    private readonly JsonOutput _output = new();

    /// <summary>Rows compared.</summary>
    public long Rows { get; private set; }

    /// <summary>Keys that differ.</summary>
    public long Differences { get; private set; }

    /// <exception cref="UnreadableTableException">There is nothing to compare by.</exception>
    public async Task RunAsync(CancellationToken cancellation)
    {
        var progress = new TableSnapshot(table, "verify");
        var chunk = await reader.ReadAsync(progress, cancellation)
            ?? throw new UnreadableTableException("UNKNOWN_SCHEMA", $"there is no table {table}", "name another");
        if (chunk.Schema.Keys.Count == 0)
            throw new UnreadableTableException("NO_PRIMARY_KEY", $"{table} has no key",
                "its records can't be told apart");
        using var topic = open(chunk.Schema);
        var start = chunk.Rows.Seen;
        var state = new TopicState(start);
        var digests = new RowDigests(chunk.Schema);
        for (var attempt = 1; ; attempt++)
        {
            topic.ReadTo(
                chunk.Rows.High, Patience, record => Apply(chunk.Schema, state, digests, record), cancellation);
            var differing = Compare(state, digests, chunk);
            if (differing.Count > 0 && attempt < Attempts)
            {
                // A difference is believed when it is there again.
                chunk = (await reader.ReadAsync(progress, cancellation))!;
                continue;
            }
            differing.ForEach(Tell);
            Rows += chunk.Rows.Count;
            compared?.Invoke(table, Rows);
            attempt = 0;
            if (chunk.IsLast)
                break;
            state.Forget(chunk.Rows.Seen);
            progress = chunk.Progress with { Last = chunk.Rows.Last };
            chunk = await reader.ReadAsync(progress, cancellation)
                ?? throw new UnreadableTableException("UNKNOWN_SCHEMA", $"{table} was dropped", "verify the others");
        }
        foreach (var row in state.NotFound(start).ToList())
        {
            var key = topic.KeyAt(row.Partition, row.Offset) ?? [];
            Tell($"{Encoding.UTF8.GetString(ChangeEvent.PayloadOf(key))} is in the topic and not in the table");
        }
    }

    private static void Apply(
        TableSchema of, TopicState state, RowDigests digests, ConsumeResult<byte[]?, byte[]?> record)
    {
        if (record.Message.Key is not { } key)
        {
            if (record.Message.Value is { } whole && ChangeEvent.Parse(whole) is { Operation: (byte)'t' } truncate
                && !truncate.IsNotOf(of.Schema, of.Table))
                state.Truncate(truncate.Transaction);
            return;
        }
        if (record.Message.Value is not { } value)
        {
            // Mostly the delete before it has said the same.
            state.Apply(RowDigests.Of(ChangeEvent.PayloadOf(key)), TopicState.RowVersion.None);
            return;
        }
        var change = ChangeEvent.Parse(value);
        var version = TopicState.RowVersion.None;
        if (!change.After.IsEmpty && !change.IsNotOf(of.Schema, of.Table)) // another's row takes the key from ours
        {
            var (digest, shape) = digests.OfEvent(change.After);
            version = new TopicState.RowVersion(digest, shape, 0);
        }
        state.Apply(RowDigests.Of(ChangeEvent.PayloadOf(key)), version with
        {
            Transaction = change.Operation == (byte)'r' ? 0 : change.Transaction,
            Partition = record.Partition.Value,
            Offset = record.Offset.Value,
        });
    }

    private List<string> Compare(TopicState state, RowDigests digests, TableChunk chunk)
    {
        var differing = new List<string>();
        foreach (var line in chunk.Rows.Rows)
        {
            CopyText.Parse(line, _row);
            _output.Clear();
            chunk.Schema.WriteKeyPayload(_row, BeforeKind.None, null, _output);
            var found = state.At(RowDigests.Of(_output.Written), chunk.Rows.Seen);
            var keyLength = _output.Length;
            chunk.Schema.WriteRow(_row, BeforeKind.None, null, _output);
            if (!found.Exists)
                differing.Add(Text(keyLength) + " is in the table and not in the topic");
            else if (digests.OfRow(_output.Written[keyLength..], found.Shape) != found.Digest)
                differing.Add(Text(keyLength) + " differs");
        }
        return differing;
    }

    private string Text(int length) => Encoding.UTF8.GetString(_output.Written[..length]);

    private void Tell(string difference)
    {
        Differences++;
        differs?.Invoke($"{table} {difference}");
    }
}
