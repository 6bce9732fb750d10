using System.Runtime.CompilerServices;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Standard;

/// <summary>The verification of a <see cref="StandardKind"/>.</summary>
internal sealed class SourceVerification(StandardKind kind, ConnectorConfig config, string bootstrapServers)
    : CaptureVerification(config)
{
    internal override SourceScanner NewScanner() => new(kind, kind.Access(Config, bootstrapServers));

    private protected override async IAsyncEnumerable<VerifiedTable> CompareAsync(
        IReadOnlyList<string> only, int chunkSize, [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (kind.WhyUnverifiable(Config) is { } refusal)
            throw refusal;
        await using var scanner = NewScanner();
        await scanner.OpenAsync([], cancellation);
        IEnumerable<string> requested =
            only.Count == 0 ? scanner.Tables : SourceTable.Match(only, [.. scanner.Captured.Values]);
        await foreach (var table in CompareAsync(
            scanner, requested, some => new Scans(some, scanner), chunkSize, cancellation))
            yield return table;
    }

    /// <summary>
    /// Scans tables whose events name no transaction. A row matches if the topic had it when the scan began, or if a
    /// record brings it before the stream has passed the scan.
    /// </summary>
    private sealed class Scans(IReadOnlyList<ComparedTable> compared, SourceScanner scanner)
        : TopicVerification(compared, scanner.Access, scanner.Source), IVisibleTransactions
    {
        private const int MaxSuspects = 20_000;

        private readonly List<(byte[] Key, byte[] Row, string Difference)> _suspects = [];

        public bool Sees(uint transaction) => true;

        protected override bool IsOfOneTable(Exception error) => scanner.IsOfOneTable(error);

        protected override async Task<(IVisibleTransactions Seen, LogPosition End)> PositionAsync(
            CancellationToken cancellation) => (this, await scanner.Log.EndAsync(cancellation));

        protected override async Task ScanAsync(
            ComparedTable table, TopicFold topic, TopicRows rows, CancellationToken cancellation)
        {
            _suspects.Clear();
            await using var reader =
                await scanner.ReadAsync(new TableQuery(scanner.Captured[table.Name]), cancellation);
            while (await reader.ReadAsync(Change.After, cancellation))
            {
                table.Rows++;
                Progress(table);
                if (TryRender(table, reader.Schema, out var key, out var row)
                    && rows.Compare(key, row, this) is { } difference)
                    _suspects.Add((key.ToArray(), row.ToArray(), difference));
                if (_suspects.Count == MaxSuspects)
                    await SettleAsync(table, topic, rows, cancellation);
            }

            await SettleAsync(table, topic, rows, cancellation);
        }

        private async Task SettleAsync(
            ComparedTable table, TopicFold topic, TopicRows rows, CancellationToken cancellation)
        {
            if (IsSecondPass)
                await scanner.Log.AwaitLogAsync(cancellation);
            await topic.ReadToAsync(await scanner.Log.EndAsync(cancellation), Timeout, rows.Apply, cancellation);
            foreach (var (key, _, difference) in _suspects.Where(s => !rows.HasArrived(RowDigests.Of(s.Key), s.Row)))
                Found(table, key, difference);
            _suspects.Clear();
        }
    }
}
