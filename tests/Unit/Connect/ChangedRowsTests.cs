using Millrace.Client.Consuming;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Connect.Verifying;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;

namespace Millrace.Unit.Connect;

public sealed class ChangedRowsTests
{
    private const string Topic = "t";
    private const int Keys = 30, Stray = -1, Seeds = 200;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task OnlyAStrayRowIsExtraInATableThatChanges(bool hasStray)
    {
        var cancellation = TestContext.Current.CancellationToken;
        var reported = 0;
        for (var seed = 0; seed < Seeds; seed++)
        {
            await using var table = new BusyTable(new Random(seed));
            using var rows = new RowComparison(table, new ChangeReader(placeholder: ""));
            var changed = table.Log = new ChangedRows(table, rows);
            foreach (var id in table.Ids)
                rows.Add(new ExpectedRow(RecordOf(id), $"{id}", () => []));
            if (hasStray)
                table.Ids.Add(Stray);
            var result = rows.Of(Topic);
            result.ExtraRows.AlwaysLists = true;

            await rows.CompareAsync(cancellation);
            await rows.FindExtraRowsAsync(result, isWhole: true, cancellation);
            await changed.ExplainAsync(() => Task.FromResult<long?>(table.Position), cancellation);
            await rows.SettleAsync(isOfSource: true, cancellation);

            Assert.InRange(result.Wrong, 0, hasStray ? 1 : 0);
            reported += result.Lines.Count(line => line.Contains($"key ({Stray})", StringComparison.Ordinal));
        }

        // A key that changes in every round can still hide the row.
        Assert.True(!hasStray || reported > Seeds * 0.95, $"{reported} of {Seeds}");
    }

    private static SinkRecord RecordOf(int id) =>
        new(new(Topic, 0), new ReadRecord(0, 0, default, null, null, []), (null, Value.Of(id)), default);

    /// <summary>A target with typed keys, in which rows come and go before every request.</summary>
    private sealed class BusyTable(Random random) : ISinkReader
    {
        public HashSet<int> Ids { get; } = [.. Enumerable.Range(0, Keys / 2)];

        public ChangedRows? Log { get; set; }

        public long Position { get; private set; }

        public Task<IReadOnlyList<IReadOnlyDictionary<string, StoredValue>?>> ReadAsync(
            IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
        {
            Change();
            return Task.FromResult<IReadOnlyList<IReadOnlyDictionary<string, StoredValue>?>>(
                [.. records.Select(record => RowOf((int)record.Key.AsInt64))]);
        }

        public IAsyncEnumerable<string> KeysAsync(string topic, CancellationToken cancellation)
        {
            Change();
            return Ids.Select(id => $"({id})").ToAsyncEnumerable();
        }

        public ValueTask DisposeAsync() => default;

        private Dictionary<string, StoredValue>? RowOf(int id) =>
            Ids.Contains(id) ? new() { [ISinkReader.RowKey] = StoredValue.Of(Value.Of($"({id})")) } : null;

        private void Change()
        {
            for (var i = 0; i < 4; i++)
            {
                var id = random.Next(Keys);
                Ids.SymmetricExceptWith([id]);
                Log?.Add(RecordOf(id), $"{id}", after: Position++);
            }
        }
    }
}
