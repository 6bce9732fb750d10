using Millrace.Client;
using Millrace.Client.Producing;
using Millrace.Client.Tables;
using Millrace.Protocol;
using Millrace.Registry.Model;
using Millrace.Schemas.Lookup;

namespace Millrace.Registry.Storage;

/// <summary>Writes changes by compare-and-swap, so that registries share the topic without a leader.</summary>
internal sealed class TopicWriter(CompactedTable table, StoredState state, TopicSetup setup, RegistryOptions options)
    : IDisposable
{
    private static readonly TimeSpan TransactionTimeout = TimeSpan.FromSeconds(20);

    private readonly TableChanges _changes = new(table, new($"millrace-registry-{options.Topic}", TransactionTimeout))
    {
        Prepare = async cancellation =>
        {
            if (!table.HasTopic)
                await setup.CreateAsync(cancellation);
            await setup.CheckAsync(cancellation);
        },
    };

    /// <summary>Runs between the decision and the write; tests put a competing write there.</summary>
    internal Func<Task>? BeforeWrite { get; set; }

    /// <param name="decide">Adds the records of the change and returns its result. It may run several times.</param>
    /// <param name="cancellation">Ends the attempts; the change may then have happened or not.</param>
    public async Task<T> WriteAsync<T>(Func<RegistryState, List<TopicRecord>, T> decide, CancellationToken cancellation)
    {
        var result = default(T);
        try
        {
            await _changes.ChangeAsync(async () =>
            {
                var records = new List<TopicRecord>();
                result = state.Read(current => decide(current, records));
                await (BeforeWrite?.Invoke() ?? Task.CompletedTask);
                return records.ConvertAll(record => new PlainRecord(record.Key, record.Value));
            }, cancellation);
            return result!;
        }
        catch (ClusterException large) when (large.Code is ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge)
        {
            throw new RegistryException(42209, $"The schema is too large. Raise max.message.bytes of {options.Topic}");
        }
    }

    public void Dispose() => _changes.DisposeAsync().AsTask().GetAwaiter().GetResult();
}
