using Millrace.Admin.Settings;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Protocol.Messages;

namespace Millrace.Admin.Access;

/// <summary>
/// The subject of a quota: a user, a client id, both, or an IP address. An empty name means the default entity.
/// </summary>
public sealed record QuotaEntity(string? User = null, string? ClientId = null, string? Ip = null)
{
    /// <summary>The entity's parts under Kafka's type names. A null name means the default entity.</summary>
    internal IEnumerable<(string Type, string? Name)> Parts => new[]
    {
        ("user", User), ("client-id", ClientId), ("ip", Ip),
    }.Where(part => part.Item2 is not null).Select(part => (part.Item1, part.Item2!.Length == 0 ? null : part.Item2));
}

/// <summary>An entity's limits under Kafka's names, such as producer_byte_rate and request_percentage.</summary>
public sealed record Quota(QuotaEntity Entity, IReadOnlyDictionary<string, double> Values);

/// <summary>Lists and changes client quotas.</summary>
public sealed class Quotas
{
    private readonly RequestRouter _router;

    internal Quotas(RequestRouter router) => _router = router;

    public async Task<IReadOnlyList<Quota>> ListAsync(CancellationToken cancellation = default)
    {
        var response = await _router.AnyAsync(Describe(), cancellation);
        ClusterException.Check(response.ErrorCode, "Quotas", response.ErrorMessage,
            needs: NeededPermission.OnCluster("DescribeConfigs"));
        return QuotasOf(response);
    }

    /// <param name="entity">The entity to change.</param>
    /// <param name="changes">New limits by name; null removes a limit.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public async Task AlterAsync(QuotaEntity entity, IReadOnlyDictionary<string, double?> changes,
        CancellationToken cancellation = default)
    {
        var response = await _router.ControllerAsync(new Request<AlterClientQuotasResponse>(
            ApiKey.AlterClientQuotas, new AlterClientQuotasRequest
            {
                Entries =
                [
                    new()
                    {
                        Entity = [.. entity.Parts.Select(part => new AlterClientQuotasRequest.EntityData
                        {
                            EntityType = part.Type,
                            EntityName = part.Name,
                        })],
                        Ops = [.. changes.Select(change => new AlterClientQuotasRequest.OpData
                        {
                            Key = change.Key,
                            Value = change.Value ?? 0,
                            Remove = change.Value is null,
                        })],
                    },
                ],
            }, 1, altered => altered.Entries[0].ErrorCode), cancellation);
        ClusterException.Check(response.Entries[0].ErrorCode, "Quota", response.Entries[0].ErrorMessage,
            needs: NeededPermission.OnCluster("AlterConfigs"));
        await _router.UntilBrokersShowAsync(Describe(), described =>
        {
            var limits = QuotasOf(described).Find(quota => quota.Entity == entity)?.Values;
            return changes.All(change => limits is not null && limits.TryGetValue(change.Key, out var limit)
                ? limit == change.Value : change.Value is null);
        }, cancellation);
    }

    private static Request<DescribeClientQuotasResponse> Describe() =>
        new(ApiKey.DescribeClientQuotas, new DescribeClientQuotasRequest(), 1, described => described.ErrorCode);

    private static List<Quota> QuotasOf(DescribeClientQuotasResponse response) =>
        [.. (response.Entries ?? []).Select(entry => new Quota(
            new QuotaEntity(Part(entry, "user"), Part(entry, "client-id"), Part(entry, "ip")),
            entry.Values.ToDictionary(value => value.Key, value => value.Value)))];

    private static string? Part(DescribeClientQuotasResponse.EntryData entry, string type) =>
        entry.Entity.Find(part => part.EntityType == type) is { } found ? found.EntityName ?? "" : null;
}
