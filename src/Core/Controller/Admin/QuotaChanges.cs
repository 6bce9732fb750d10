using System.Collections.Immutable;
using System.Net;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Controller.Admin;

/// <summary>Handles AlterClientQuotas (KIP-546). Each entity's changes are applied all or nothing.</summary>
internal static class QuotaChanges
{
    public const string User = "user";
    public const string ClientId = "client-id";
    public const string Ip = "ip";

    private const double RoundingError = 1e-6;

    /// <summary>The quota keys of clients and users, each with its maximum and whether it must be an integer.</summary>
    private static readonly Dictionary<string, (double Max, bool IsWhole)> OfClients = new()
    {
        ["producer_byte_rate"] = (long.MaxValue, true),
        ["consumer_byte_rate"] = (long.MaxValue, true),
        ["request_percentage"] = (double.MaxValue, false),
        ["controller_mutation_rate"] = (double.MaxValue, false),
    };

    private static readonly Dictionary<string, (double Max, bool IsWhole)> OfAddresses = new()
    {
        ["connection_creation_rate"] = (int.MaxValue, true),
    };

    public static AlterClientQuotasResponse Alter(
        AlterClientQuotasRequest request, ClientQuotasImage image, List<IMessage> records)
    {
        var response = new AlterClientQuotasResponse();
        var results = new Dictionary<QuotaEntity, AlterClientQuotasResponse.EntryData>();
        foreach (var entry in request.Entries)
        {
            // If an entity type is listed twice, the last name wins, as in Kafka.
            var parts = entry.Entity.GroupBy(part => part.EntityType).Select(
                group => new ClientQuotaRecord.EntityData
                {
                    EntityType = group.Key,
                    EntityName = group.Last().EntityName,
                }).ToList();
            var entity = new QuotaEntity(parts);
            var decided = new List<IMessage>();
            var isRepeated = results.TryGetValue(entity, out var result);
            if (result is null)
            {
                result = new() { ErrorMessage = null };
                result.Entity.AddRange(entity.Parts.Select(part => new AlterClientQuotasResponse.EntityData
                {
                    EntityType = part.Type,
                    EntityName = part.Name,
                }));
                results.Add(entity, result);
                response.Entries.Add(result);
            }

            var problem = isRepeated ? "The entity is named more than once in the request."
                : EntityProblem(entity, out var keys)
                ?? Alter(entity, parts, entry.Ops, keys, image, decided);
            if (problem is not null)
                (result.ErrorCode, result.ErrorMessage) = (ErrorCode.InvalidRequest, problem);
            else if (!request.ValidateOnly)
                records.AddRange(decided);
        }

        return response;
    }

    private static string? EntityProblem(QuotaEntity entity, out Dictionary<string, (double Max, bool IsWhole)> keys)
    {
        var kinds = entity.Parts.Select(part => part.Type).ToList();
        keys = kinds.Contains(Ip) ? OfAddresses : OfClients;
        if (kinds.Count == 0)
            return "The entity is empty.";
        if (kinds.FirstOrDefault(kind => kind is not (User or ClientId or Ip)) is { } unknown)
            return $"There are no quotas for '{unknown}'.";
        if (entity.Parts.Any(part => part.Name?.Length == 0))
            return "The name of an entity is empty.";
        if (kinds.Contains(Ip) && kinds.Count > 1)
            return "An ip entity cannot be combined with a user or client-id.";
        return entity.Parts.Any(part =>
            part is { Type: Ip, Name: not null } && !IPAddress.TryParse(part.Name, out _))
            ? "The name of the ip entity is not a valid IP address."
            : null;
    }

    private static string? Alter(
        QuotaEntity entity, List<ClientQuotaRecord.EntityData> parts, List<AlterClientQuotasRequest.OpData> ops,
        Dictionary<string, (double Max, bool IsWhole)> keys, ClientQuotasImage image, List<IMessage> records)
    {
        var present = image.Quotas.GetValueOrDefault(entity, ImmutableSortedDictionary<string, double>.Empty);
        foreach (var op in ops.GroupBy(op => op.Key).Select(group => group.Last()))
        {
            var isPresent = present.TryGetValue(op.Key, out var value);
            if (op.Remove ? !isPresent : isPresent && value == op.Value)
                continue;
            if (!op.Remove && ValueProblem(op.Key, op.Value, keys) is { } problem)
                return problem;
            records.Add(new ClientQuotaRecord
            {
                Entity = parts,
                Key = op.Key,
                Value = op.Remove ? 0 : op.Value,
                Remove = op.Remove,
            });
        }

        return null;
    }

    private static string? ValueProblem(
        string key, double value, Dictionary<string, (double Max, bool IsWhole)> keys)
    {
        if (!keys.TryGetValue(key, out var bounds))
            return $"'{key}' is not a valid quota for this entity type.";
        if (!(value > 0) || value > bounds.Max)
            return $"{key} must be greater than 0 and at most {bounds.Max}.";
        return bounds.IsWhole && Math.Abs(value - Math.Round(value)) > RoundingError
            ? $"{key} must be a whole number."
            : null;
    }
}
